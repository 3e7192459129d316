//go:build !linux

package setup

import "errors"

// asUser is needed only for systemd.
func asUser(int, int, func() error) error { return errors.ErrUnsupported }

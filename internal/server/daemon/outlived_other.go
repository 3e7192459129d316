//go:build !unix && !windows

package daemon

import "errors"

func ownFolder() (string, error) { return "", errors.ErrUnsupported }

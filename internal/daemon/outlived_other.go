//go:build !unix

package daemon

import "errors"

func ownFolder() (string, error) { return "", errors.ErrUnsupported }

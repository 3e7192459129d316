//go:build !unix

package sockio

import "errors"

// supported is false because calls on a socket can wait on this system.
const supported = false

func read(uintptr, []byte) (int, error) { return 0, errors.ErrUnsupported }

func write(uintptr, []byte) (int, error) { return 0, errors.ErrUnsupported }

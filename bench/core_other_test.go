//go:build !linux

package bench

import "errors"

// onCores starts processes that run only on some cores: not on this system.
func onCores(_, last int, start func()) error {
	if last != 0 {
		return errors.New("processes cannot be given cores of their own here")
	}
	start()
	return nil
}

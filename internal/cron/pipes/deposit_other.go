//go:build !unix

package pipes

import (
	"errors"
	"os"
)

// Runners exist only on Unix.

func socketPair() (near, far *os.File, err error) { return nil, nil, errors.ErrUnsupported }
func isFull(error) bool                           { return false }
func encodeFD(uintptr) []byte                     { return nil }
func decodeFDs([]byte) []*os.File                 { return nil }

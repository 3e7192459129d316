//go:build !linux

package local

import "syscall"

func abandoned(syscall.Conn) bool { return false }

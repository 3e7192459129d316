//go:build !linux

package inbound

import "syscall"

func abandoned(syscall.Conn) bool { return false }

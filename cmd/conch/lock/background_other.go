//go:build !unix

package lock

import "syscall"

func inSession() *syscall.SysProcAttr { return nil }

func keepFiles() {}

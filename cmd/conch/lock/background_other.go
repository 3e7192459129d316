//go:build !unix && !windows

package lock

import "syscall"

func inSession() *syscall.SysProcAttr { return nil }

func keepFiles() {}

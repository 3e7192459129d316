//go:build !unix && !windows

package background

import "syscall"

// InSession asks for nothing on this system.
func InSession() *syscall.SysProcAttr { return nil }

// KeepFiles does nothing on this system.
func KeepFiles() {}

//go:build !linux

package command

// BecomeInit does nothing here: only Linux runs programs as process 1 of a container.
func BecomeInit() {}

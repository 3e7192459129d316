package cluster

import (
	"os"

	"golang.org/x/sys/windows"
)

// Pause stops the peer's process.
func (p *Peer) Pause() error { return callOn(p.cmd.Process, "NtSuspendProcess") }

// Resume lets a paused peer go on.
func (p *Peer) Resume() error { return callOn(p.cmd.Process, "NtResumeProcess") }

// callOn calls a function of the system that takes only a process.
func callOn(process *os.Process, name string) error {
	var status uintptr
	err := process.WithHandle(func(handle uintptr) {
		status, _, _ = windows.NewLazySystemDLL("ntdll.dll").NewProc(name).Call(handle)
	})
	if err == nil && status != 0 {
		return os.NewSyscallError(name, windows.NTStatus(status))
	}
	return err
}

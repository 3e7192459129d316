package command

import (
	"fmt"
	"os"
	"os/exec"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/windows"
)

// keeperEnv tells a keeper the name of the job, and the handles that it has inherited: the timer, the
// event and the runner.
const keeperEnv = "CONCH_KEEPER"

// keeper is a process that kills the job when the runner has ended, or when a timer expires. The
// runner keeps moving that timer to just before the end of the lease, unless it is suspended.
//
// The keeper opens the job only to kill it. A handle in a suspended keeper would keep the system from
// killing the job of a dead runner.
//
// The methods are the runner's side. Those of a nil keeper do nothing.
type keeper struct {
	cmd   *exec.Cmd
	timer windows.Handle
	kills windows.Handle // The keeper sets this event before it kills. Unlike the timer, it is never reset.
	ended chan struct{}
}

// startKeeper starts this program again with arguments that make it call Keep. Without arguments it
// returns nil.
func startKeeper(args []string, jobName string) (*keeper, error) {
	if args == nil {
		return nil, nil
	}
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	const manualReset = 1 // The timer stays expired, so the runner can see that, too.
	timer, _, err := kernel("CreateWaitableTimerW").Call(0, manualReset, 0)
	if timer == 0 {
		return nil, os.NewSyscallError("CreateWaitableTimer", err)
	}
	k := &keeper{cmd: exec.Command(self, args...), timer: windows.Handle(timer), ended: make(chan struct{})}
	if k.kills, err = windows.CreateEvent(nil, manualReset, 0, nil); err != nil {
		closeHandle(k.timer)
		return nil, os.NewSyscallError("CreateEvent", err)
	}
	if err := k.start(jobName, k.timer, k.kills, windows.CurrentProcess()); err != nil {
		closeHandle(k.timer)
		closeHandle(k.kills)
		return nil, err
	}
	go func() {
		defer close(k.ended)
		_ = k.cmd.Wait() // It is usually killed.
	}()
	return k, nil
}

// gone returns a channel that is closed when the process has ended.
func (k *keeper) gone() <-chan struct{} {
	if k == nil {
		return nil
	}
	return k.ended
}

// start starts the process with copies of the handles, which no later process inherits.
func (k *keeper) start(jobName string, handles ...windows.Handle) error {
	// Without a console, neither Ctrl-C nor closing the window reaches the keeper.
	attr := &syscall.SysProcAttr{CreationFlags: windows.DETACHED_PROCESS}
	entry, self := keeperEnv+"="+jobName, windows.CurrentProcess()
	for _, handle := range handles {
		if err := windows.DuplicateHandle(self, handle, self, &handle, 0, true, windows.DUPLICATE_SAME_ACCESS); err != nil {
			return os.NewSyscallError("DuplicateHandle", err)
		}
		defer closeHandle(handle)
		attr.AdditionalInheritedHandles = append(attr.AdditionalInheritedHandles, syscall.Handle(handle))
		entry += fmt.Sprintf(" %d", handle)
	}
	k.cmd.SysProcAttr, k.cmd.Env = attr, append(os.Environ(), entry)
	return k.cmd.Start()
}

// tell makes the keeper kill the job after a time, unless it is told again.
func (k *keeper) tell(after time.Duration) {
	if k != nil {
		relative := -max(1, int64(after/100)) // in units of 100 ns
		_, _, _ = kernel("SetWaitableTimer").Call(uintptr(k.timer), uintptr(unsafe.Pointer(&relative)), 0, 0, 0, 0)
	}
}

// due reports whether the time has run out, so that the keeper kills the job.
func (k *keeper) due() bool {
	if k == nil {
		return false
	}
	event, err := windows.WaitForMultipleObjects([]windows.Handle{k.timer, k.kills}, false, 0)
	return err == nil && event != uint32(windows.WAIT_TIMEOUT)
}

// end ends the process, and leaves the job as it is.
func (k *keeper) end() {
	if k != nil {
		_ = k.cmd.Process.Kill() // It may have ended already.
		<-k.ended
		closeHandle(k.timer)
		closeHandle(k.kills)
	}
}

// Keep is the keeper's process: a program calls it when it is started with [Spec.Keeper]. It returns
// when it has killed the job. An error says that no runner has started it.
func Keep() error {
	var jobName string
	var timer, kills, runner windows.Handle
	if _, err := fmt.Sscan(os.Getenv(keeperEnv), &jobName, &timer, &kills, &runner); err != nil {
		return errNoRunner
	}
	if _, err := windows.WaitForMultipleObjects([]windows.Handle{timer, runner}, false, windows.INFINITE); err != nil {
		return errNoRunner
	}
	_ = windows.SetEvent(kills) // The job has to end in any case.
	j, ok := openJob(jobName, jobTerminate)
	if !ok {
		return nil // The job has ended with its last handle.
	}
	defer j.close()
	return j.kill()
}

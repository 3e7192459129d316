package bench

import (
	"fmt"
	"runtime"

	"golang.org/x/sys/unix"
)

// onCores starts processes that run only on the cores from first to last, counted from 1; on any
// if last is 0. The thread that starts them hands its own down.
func onCores(first, last int, start func()) error {
	if last == 0 {
		start()
		return nil
	}
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	var before, some unix.CPUSet
	if err := unix.SchedGetaffinity(0, &before); err != nil {
		return err
	}
	if before.Count() < last {
		return fmt.Errorf("there are only %d cores", before.Count())
	}
	for cpu, n := 0, 0; n < last; cpu++ {
		if before.IsSet(cpu) {
			if n++; n >= first {
				some.Set(cpu)
			}
		}
	}
	if err := unix.SchedSetaffinity(0, &some); err != nil {
		return err
	}
	defer unix.SchedSetaffinity(0, &before)
	start()
	return nil
}

//go:build unix && !aix && !solaris

package command

import (
	"os"
	"slices"
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

// maxSudoWait is ample time for sudo to pass a signal on, even on a busy machine.
const maxSudoWait = time.Second

// sudoDeadline returns when to kill a sudo that gets SIGTERM now. Even a keeper that is late waits
// for j.Grace, because the program behind sudo would otherwise survive. It is a pure function.
func (j job) sudoDeadline(now int64) int64 {
	wait := maxSudoWait
	if j.Until != 0 {
		wait = max(min(wait, time.Duration(j.Until-now)), j.Grace)
	}
	return now + int64(wait)
}

// killer sends a keeper's signals. An ordinary user can signal sudo, but not the program behind it.
// So sudo gets SIGTERM, and time to pass that on before SIGKILL reaches sudo or its group.
type killer struct {
	sudos   []process
	delayed []int // processes and groups whose SIGKILL was put off
	pending sync.WaitGroup
}

// findSudos notes the processes of a list that must not be killed at once.
func (k *killer) findSudos(list []process) {
	if os.Geteuid() == 0 {
		return // Root kills the program itself.
	}
	for _, p := range list {
		if p.name == "sudo" && !slices.Contains(k.sudos, p) && p.lives() {
			k.sudos = append(k.sudos, p)
		}
	}
}

// kill kills a process or a group, and does not block. If the signal would hit sudo, it is sent when
// sudo has ended, or at the deadline. Errors are ignored, because the target may end at any time.
func (k *killer) kill(target process, deadline int64) {
	hit := slices.DeleteFunc(slices.Clone(k.sudos), func(sudo process) bool {
		return target.identity() != sudo.identity() && target.pid != -sudo.group
	})
	if len(hit) == 0 {
		_ = unix.Kill(target.pid, unix.SIGKILL)
		return
	}
	if slices.Contains(k.delayed, target.pid) {
		return
	}
	k.delayed = append(k.delayed, target.pid)
	isGroup := target.pid < 0
	if !isGroup {
		_ = unix.Kill(target.pid, unix.SIGTERM)
	}
	k.pending.Go(func() {
		for slices.ContainsFunc(hit, process.lives) && monotonic() < deadline {
			time.Sleep(time.Millisecond)
		}
		if isGroup || target.lives() {
			_ = unix.Kill(target.pid, unix.SIGKILL)
		}
	})
}

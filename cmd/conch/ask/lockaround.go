package ask

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/cmd/conch/show"
	"github.com/conchlock/conch/view"
)

// aroundEnv tells conch lock of the holds around it. Each has a line: the process of the
// conch lock that holds it, the token, and the lock. [heldEnv] has the locks alone.
//
// An environment lives longer than the holds it tells of: a daemon keeps it, and so does
// what at or sbatch runs later. It may also tell of a lock in another cluster. So a line is
// believed only if the peer says that the lock is held with that token, and only the
// process tells whether its command waits for this one.
const aroundEnv = "CONCH_HELD_BY"

// maxAround bounds how many holds an environment tells of: a job that starts its own
// successor passes them on for ever.
const maxAround = 64

// environment tells a command of its hold, and of those around it.
func environment(hold *held) []string {
	var locks, around []string
	for _, h := range hold.each {
		locks = append(locks, h.Lock())
		around = append(around, fmt.Sprintf("%d %d %s", os.Getpid(), h.Token(), h.Lock()))
	}
	env := []string{
		lockEnv + "=" + hold.Lock(),
		fmt.Sprintf("%s=%d", tokenEnv, hold.Token()),
		withLines(heldEnv, locks),
		withLines(aroundEnv, around),
	}
	switch _, around := os.LookupEnv(lowestEnv); {
	case hold.Lowest() != hold.Token():
		env = append(env, fmt.Sprintf("%s=%d", lowestEnv, hold.Lowest()))
	case around: // it is about another hold
		env = append(env, lowestEnv+"=")
	}
	return env
}

// withLines returns a variable of the environment with some lines more, and the oldest ones
// left out if there are too many.
func withLines(name string, more []string) string {
	lines := append(strings.Split(os.Getenv(name), "\n"), more...)
	return name + "=" + strings.TrimPrefix(strings.Join(lines[max(0, len(lines)-maxAround):], "\n"), "\n")
}

// errItself says that a wait would last for ever.
var errItself = errors.New("it is held by a command that runs this one: it would wait for itself")

// heldAround returns the process that holds a lock if the environment tells of this very
// hold; else 0. Its command waits for this process if that is its descendant.
func heldAround(l *view.Lock) (process int, waits bool) {
	for line := range strings.Lines(os.Getenv(aroundEnv)) {
		pid, hold, _ := strings.Cut(strings.TrimSuffix(line, "\n"), " ")
		if !slices.ContainsFunc(show.Holders(l), func(h view.Holder) bool { return hold == fmt.Sprintf("%d %s", h.Token, l.Name) }) {
			continue
		}
		if process, _ = strconv.Atoi(pid); process > 0 {
			return process, slices.Contains(ancestors(), process)
		}
	}
	return 0, false
}

// notForItself returns an option that ends the wait for a hold that ends only after this
// process. Where that cannot be told for sure, it says whose hold that is.
func notForItself(stop func(error), say func(text string)) conch.Option {
	var once sync.Once
	return conch.WithProgress(func(_ int, l view.Lock) {
		switch process, waits := heldAround(&l); {
		case waits:
			stop(errItself)
		case process != 0:
			once.Do(func() {
				say(fmt.Sprintf("lock %q is held by process %d, whose environment this process has: if that process waits for this one, both are blocked", l.Name, process))
			})
		}
	})
}

// ancestors lists the processes from the parent of this one up, as far as they can be seen.
func ancestors() []int {
	var list []int
	for pid := os.Getppid(); pid > 0 && !slices.Contains(list, pid); pid = parentOf(pid) {
		list = append(list, pid)
	}
	return list
}

// parentOf returns the parent of a process; 0 if it has none, or that cannot be told.
func parentOf(pid int) int {
	// PID (NAME) STATE PARENT ..., and the name may have blanks and parentheses.
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	fields := bytes.Fields(stat[bytes.LastIndexByte(stat, ')')+1:])
	if err != nil || len(fields) < 2 { // not on Linux
		stat, _ = exec.Command("ps", "-o", "ppid=", "-p", strconv.Itoa(pid)).Output()
		fields = [][]byte{nil, bytes.TrimSpace(stat)}
	}
	parent, _ := strconv.Atoi(string(fields[1]))
	return parent
}

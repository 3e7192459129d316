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
	"github.com/conchlock/conch/algo"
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
	if key := hold.Key(); key != "" {
		env = append(env, keyEnv+"="+key)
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

// around is what the environment tells of the present holders of a lock.
type around struct {
	outer []algo.Share // These holds end only after this process has.
	other int          // This process has a hold, and is no ancestor; 0 if there is none.
}

// heldAround finds the holds of a lock that the environment tells of.
func heldAround(l *view.Lock) (a around) {
	lines := strings.Split(os.Getenv(aroundEnv), "\n")
	above := sync.OnceValue(ancestors)
	for _, h := range show.Holders(l) {
		for _, line := range lines {
			pid, hold, _ := strings.Cut(line, " ")
			process, _ := strconv.Atoi(pid)
			if process <= 0 || hold != fmt.Sprintf("%d %s", h.Token, l.Name) {
				continue
			}
			if slices.Contains(above(), process) {
				a.outer = append(a.outer, shareOf(h.Share))
			} else {
				a.other = process
			}
			break
		}
	}
	return a
}

// shareOf reads the share of a holder or waiter. An empty one is the whole lock.
func shareOf(text string) algo.Share {
	s, _ := algo.ParseShare(text)
	return s
}

// keepsOut reports whether the outer holds leave no room for a share, even when all others
// have left.
func (a around) keepsOut(s algo.Share) bool {
	taken := uint64(s.Take)
	for _, outer := range a.outer {
		if taken += uint64(outer.Take); outer.Whole() || s.Whole() || taken > uint64(outer.Of) {
			return true
		}
	}
	return false
}

// blocks reports whether the outer holds keep out a request, or one of the waiters before it:
// nobody overtakes these.
func (a around) blocks(own algo.Share, before []view.Waiter) bool {
	return a.keepsOut(own) || slices.ContainsFunc(before, func(w view.Waiter) bool { return a.keepsOut(shareOf(w.Share)) })
}

// notForItself returns an option that ends the wait for a hold that ends only after this
// process. Where that cannot be told for sure, it says what the wait depends on.
func notForItself(share *shareFlags, stop func(error), say func(text string)) conch.Option {
	var once sync.Once
	return conch.WithProgress(func(place int, l view.Lock) {
		switch a := heldAround(&l); {
		case a.blocks(share.of(l.Name), l.Waiters[:max(0, place-1)]):
			stop(errItself)
		case len(a.outer) > 0 && len(a.outer) < len(show.Holders(&l)) && share.slots > 0:
			once.Do(func() {
				say(fmt.Sprintf("waiting for a slot of %q, while a parent of this command holds another slot: if the other holders do the same, all are blocked", l.Name))
			})
		case a.other != 0:
			once.Do(func() {
				say(fmt.Sprintf("lock %q is held by process %d, from which this process has inherited its environment: if that process waits for this one, both are blocked", l.Name, a.other))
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

package lock

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/cmd/conch/settings"
	"github.com/conchlock/conch/cmd/conch/show"
	"github.com/conchlock/conch/internal/jobs/period"
	"github.com/conchlock/conch/internal/sys/command"
	"github.com/conchlock/conch/view"
)

// environment tells a command of its hold, and of those around it.
func environment(hold *held, rerun bool) []string {
	var locks, around []string
	for _, h := range hold.each {
		locks = append(locks, h.Lock())
		around = append(around, fmt.Sprintf("%d %d %s", os.Getpid(), h.Token(), h.Lock()))
	}
	env := []string{
		lockEnv + "=" + hold.Lock(),
		fmt.Sprintf("%s=%d", tokenEnv, hold.Token()),
		settings.WithLines(heldEnv, locks),
		settings.WithLines(settings.HeldByEnv, around),
	}
	if key := hold.Key(); key != "" {
		env = append(env, keyEnv+"="+key, settings.WithLines(period.JobsEnv, around))
	}
	if rerun {
		env = append(env, fmt.Sprintf("%s=%d %s", period.RerunEnv, hold.Token(), hold.Lock()))
	}
	switch _, around := os.LookupEnv(lowestEnv); {
	case hold.Lowest() != hold.Token():
		env = append(env, fmt.Sprintf("%s=%d", lowestEnv, hold.Lowest()))
	case around: // it is about another hold
		env = append(env, lowestEnv+"=")
	}
	return env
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
	lines := strings.Split(os.Getenv(settings.HeldByEnv), "\n")
	for _, h := range show.Holders(l) {
		for _, line := range lines {
			pid, hold, _ := strings.Cut(line, " ")
			process, _ := strconv.Atoi(pid)
			if process <= 0 || hold != fmt.Sprintf("%d %s", h.Token, l.Name) {
				continue
			}
			if command.Inside(process) {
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

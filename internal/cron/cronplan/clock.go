package cronplan

import (
	"fmt"
	"slices"
	"time"

	"github.com/conchlock/conch/internal/cron/crontab"
	"github.com/conchlock/conch/internal/text/age"
	"github.com/conchlock/conch/internal/text/cronname"
	"github.com/conchlock/conch/view"
)

const (
	// maxSkew is by how much a right clock may differ from the voters'. Their own alarm comes earlier.
	maxSkew = 5 * time.Minute
	// maxWait is how long a runner waits for its clock to reach the note. Two right clocks differ by no more.
	maxWait = 2 * maxSkew
	// maxGap is how old a note may be, and still count.
	maxGap = crontab.DefaultCatchUp
)

// A gap says how the present minute relates to the last one that was noted. Unless the note is recent,
// everything counts from the present minute.
type gap int

const (
	recentNote   gap = iota // The minutes since the note are made up, and earlier ones are not repeated.
	noNote                  // The crontab is new, or the cluster has been restored.
	longStop                // Another scheduler may have run the lines. A clock that jumps ahead looks the same.
	clockSetBack            // A wait for the noted minute could stop the jobs for years.
)

func gapBetween(noted, at time.Time) gap {
	switch {
	case noted.IsZero():
		return noNote
	case at.Sub(noted) > maxGap:
		return longStop
	case noted.Sub(at) > maxWait:
		return clockSetBack
	}
	return recentNote
}

// CheckClock returns an error if a runner's clock is wrong, given how far it is ahead of the voters' median.
func CheckClock(ahead time.Duration) error {
	if ahead.Abs() <= maxSkew {
		return nil
	}
	return fmt.Errorf("its clock differs from the cluster's by %s", age.Format(ahead.Abs().Round(time.Second)))
}

// HasStandbyWithRightClock reports whether a runner with a wrong clock can give way, given the crontab's
// lock. A change from one wrong clock to another would only lose runs.
func HasStandbyWithRightClock(lock view.Lock) bool {
	return slices.ContainsFunc(standbysOf(lock), func(r cronname.Runner) bool { return !r.WrongClock })
}

// standbysOf returns the runners that wait for a crontab's lock.
func standbysOf(lock view.Lock) (standbys []cronname.Runner) {
	for _, w := range lock.Waiters {
		if r, ok := cronname.ParseLabel(w.Label); ok {
			standbys = append(standbys, r)
		}
	}
	return standbys
}

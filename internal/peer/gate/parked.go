package gate

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/conchlock/conch/internal/hold/locker"
	"github.com/conchlock/conch/internal/jobs/reservation"
	"github.com/conchlock/conch/internal/peer/node/lockview"
)

// A caller that waits at the gate makes many requests, for the lock and for its line, and has none in
// between. Views leave those requests out, and list the parked caller once instead.

// park shows the caller as a waiter until leave is called. Its requests must be Unlisted, and have its ID.
func (c *caller) park() (leave func()) {
	c.ID = cmp.Or(c.ID, locker.NewID())
	p := &lockview.Parked{About: lockview.AboutOf(c.Request), Since: time.Now(), Step: c.Claim.Purpose == reservation.ToStep}

	c.state.addParked(c.lock, p)
	c.node.Views.Notify(c.lock)
	return func() {
		c.state.removeParked(c.lock, p)
		c.node.Views.Notify(c.lock)
	}
}

func (s *State) addParked(lock string, p *lockview.Parked) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.parked[lock] = append(s.parked[lock], p)
}

func (s *State) removeParked(lock string, p *lockview.Parked) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.parked[lock] = slices.DeleteFunc(s.parked[lock], func(other *lockview.Parked) bool { return other == p })
	if len(s.parked[lock]) == 0 {
		delete(s.parked, lock)
	}
}

// Parked implements lockview.Gate.
func (s *State) Parked(lock string) []*lockview.Parked {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.parked[lock])
}

// ParkedLocks implements lockview.Gate.
func (s *State) ParkedLocks() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Collect(maps.Keys(s.parked))
}

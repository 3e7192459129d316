package gate

import (
	"context"
	"time"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/jobs/memo"
	"github.com/conchlock/conch/internal/jobs/reservation"
)

// Each voter times the reservations that it stores. This file keeps those timers, and expire.go removes
// the reservations whose time is over.

// Stored implements memostore.Gate. It starts, keeps or stops the timer of the memo's lock.
func (s *State) Stored(m *algo.LockMemo, late bool, now algo.Instant) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.now = max(s.now, now)

	erasesAll := m.Lock == "" && m.Erase
	if erasesAll {
		s.timers = reservation.Timers{}
		for lock := range s.removals {
			s.endRemoval(lock)
		}
	}

	old := s.timers.Of(m.Lock)
	if old == nil && !memo.IsReserved(m.Text) {
		return
	}
	r, _, _ := memo.CutReservation([]byte(m.Text)) // The gate lets nobody in if the memo cannot be read.

	// Relay may have taken a late removal for refused, and then goes on with the reservation.
	if r == nil && late {
		runsOn := s.timers.Outlive(m.Lock)
		if runsOn {
			signal(s.pollers[m.Lock])
			return
		}
	}

	s.timers.Saw(m.Lock, m.Number, r, now, s.drift)
	if s.timers.Of(m.Lock) == old {
		return // The memo has the same nonce, or is outdated.
	}

	s.endRemoval(m.Lock)
	if r == nil {
		signal(s.pollers[m.Lock])
	}
	signal(s.started)
}

// Timer implements lockview.Gate.
func (s *State) Timer(lock string) (nonce uint64, ends algo.Instant, found bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	t := s.timers.Of(lock)
	if t == nil {
		return 0, 0, false
	}
	return t.Nonce, t.Ends, true
}

// ReservedLocks implements lockview.Gate.
func (s *State) ReservedLocks() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.timers.Locks()
}

// Usage counts the reservations that this voter stores.
func (s *State) Usage(client string) reservation.Usage {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.timers.Usage(client)
}

// TimeLeft returns what the next incarnation needs to go on with the timers.
func (s *State) TimeLeft() reservation.TimeLeft {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.timers.Left(s.readClock())
}

// times reports whether this peer stores and times a nonce of a lock, on a disk that works.
func (g *Gate) times(lock string, nonce uint64) bool {
	return g.state.stores(lock, nonce) && !g.node.Memos.Failing()
}

func (s *State) stores(lock string, nonce uint64) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.timers.Stores(lock, nonce)
}

// expired is a reservation whose time is over.
type expired struct {
	lock  string
	nonce uint64
	pause time.Duration // of the latest call of postpone, or 0
	// stored is false if the timer has outlived a removal. The lock is then probably not reserved, and
	// a request that waits for it would only keep readers out.
	stored bool
	// ctx ends when the voter no longer stores that nonce.
	ctx context.Context
}

// expiryCheck is how often timers are compared with the clock. Go's own timers stand still while the
// machine sleeps.
const expiryCheck = 250 * time.Millisecond

// awaitExpiry returns the next reservations whose time is over, or nil once done is closed. Their
// contexts derive from ctx.
func (s *State) awaitExpiry(ctx context.Context, done <-chan struct{}) []expired {
	running := true
	for {
		// It waits before the first check, too, because each check may read all timers.
		var check <-chan time.Time
		var started <-chan struct{}
		if running {
			check = time.After(expiryCheck)
		} else {
			started = s.started
		}
		select {
		case <-check:
		case <-started:
		case <-done:
			return nil
		}

		var list []expired
		list, running = s.takeExpired(ctx)
		if len(list) > 0 {
			return list
		}
	}
}

// takeExpired returns each reservation once when its timer has ended. It also reports whether any
// timer still runs.
func (s *State) takeExpired(ctx context.Context) (list []expired, running bool) {
	s.mu.Lock()
	defer s.mu.Unlock()

	locks, next := s.timers.Due(s.readClock())
	for _, lock := range locks {
		t := s.timers.Of(lock)
		x := expired{lock: lock, nonce: t.Nonce, pause: time.Duration(t.Pause), stored: s.timers.Stores(lock, t.Nonce)}
		x.ctx, s.removals[lock] = context.WithCancel(ctx)
		list = append(list, x)
	}
	return list, next != algo.Never
}

// postpone makes awaitExpiry return a reservation again after a pause, if the voter still stores it.
func (s *State) postpone(x expired, pause time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if x.ctx.Err() != nil {
		return
	}

	s.endRemoval(x.lock)
	s.timers.Postpone(x.lock, s.readClock(), algo.Duration(pause))
	signal(s.started)
}

// endRemoval ends the context of a lock's expired reservation, if there is one. s.mu is held.
func (s *State) endRemoval(lock string) {
	if cancel := s.removals[lock]; cancel != nil {
		cancel()
		delete(s.removals, lock)
	}
}

// watchRemoval returns a channel that gets a value when this peer, as a voter, has stored the removal of
// a lock's reservation. It is for the holder of the line, so a later call replaces an earlier one.
func (s *State) watchRemoval(lock string) (removed <-chan struct{}, stop func()) {
	wake := make(chan struct{}, 1)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.pollers[lock] = wake

	return wake, func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		if s.pollers[lock] == wake {
			delete(s.pollers, lock)
		}
	}
}

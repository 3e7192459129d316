package lockview

import (
	"slices"
	"time"

	"github.com/conchlock/conch/internal/jobs/memo"
	"github.com/conchlock/conch/internal/jobs/reservation"
)

// These bound what is listed, because a report has to fit into a message.
const (
	MaxListed     = 1000 // locks, and as many further ones that are reserved
	maxWaiters    = 100  // waiters of one of them
	maxAllWaiters = 2000 // of all together
)

// Look says what is known of a lock.
func (v Views) Look(lock string) LockState {
	s := v.s
	s.env.Turn.Lock()
	defer s.env.Turn.Unlock()
	s.node.EndExpired()

	state := s.lockState(lock, maxWaiters)
	if s.env.Leaser != nil {
		state.Memo = s.env.Leaser.Memo(lock)
	}
	return state
}

// LookAll says so of all locks of which anything is known here, sorted by name. More counts the locks
// that are held or wanted here, and are not listed.
func (v Views) LookAll() (list []LockState, more int, reserved Reserved) {
	s := v.s
	s.env.Turn.Lock()
	defer s.env.Turn.Unlock()
	s.node.EndExpired()

	inUse, timed := s.inUse(), s.gate.ReservedLocks()
	more = max(0, len(inUse)-MaxListed)

	reserved.Majority = s.majority()
	if reserved.Majority > 0 {
		reserved.Count = len(timed)
	}
	if reserved.Count > MaxListed {
		reserved.Cut = timed[MaxListed]
	}

	room := maxAllWaiters
	for _, lock := range s.chooseLocks(inUse, timed) {
		state := s.lockState(lock, min(room, maxWaiters))
		if s.agreement.Reserves() {
			state.Memo = s.env.Leaser.Memo(lock)
			state.Memo.Text = memo.OnlyReservation(state.Memo.Text)
		}
		room -= len(state.Waiters)
		list = append(list, state)
	}
	return list, more, reserved
}

// chooseLocks returns the locks that LookAll lists, sorted, as both arguments are. Locks that are in use
// go before those that only have a lease, because other peers know of those, too.
func (s *State) chooseLocks(inUse, timed []string) []string {
	locks := inUse
	if s.env.Leaser != nil && len(inUse) <= MaxListed {
		leased := slices.DeleteFunc(s.leased(), func(lock string) bool {
			_, used := slices.BinarySearch(inUse, lock)
			_, stored := slices.BinarySearch(timed, lock)
			return used || stored || reservation.IsLine(lock)
		})
		locks = append(locks, leased...)
	}

	locks = append(locks[:min(len(locks), MaxListed)], timed[:min(len(timed), MaxListed)]...)
	slices.Sort(locks)
	return slices.Compact(locks)
}

// InUse describes all locks that are held or wanted at this peer, sorted by name. It only counts
// their waiters.
func (s *State) InUse() (list []LockState) {
	for _, lock := range s.inUse() {
		list = append(list, s.lockState(lock, 0))
	}
	return list
}

// inUse returns the names of those locks.
func (s *State) inUse() []string {
	locks := append(s.node.ShownLocks(), s.gate.ParkedLocks()...)
	slices.Sort(locks)
	return slices.Compact(locks)
}

// Majority returns Reserved.Majority.
func (v Views) Majority() int {
	v.s.env.Turn.Lock()
	defer v.s.env.Turn.Unlock()
	return v.s.majority()
}

func (s *State) majority() int {
	if !s.agreement.Reserves() {
		return 0
	}
	if stock := s.env.Leaser.Stock(); stock.Limit == 0 || stock.Blank {
		return 0
	}
	return len(s.agreement.Voters())/2 + 1
}

// lockState looks at one lock, and lists at most so many of its waiters.
func (s *State) lockState(lock string, most int) LockState {
	q := s.node.Queue(lock)
	state := LockState{Name: lock, Hold: q.Hold, Sharers: q.Sharers, Stamp: q.Stamp, WaitsFor: q.WaitsFor, Requested: q.Requested}
	if nonce, ends, timed := s.gate.Timer(lock); timed {
		state.Nonce, state.ReservedFor = nonce, time.Duration(ends.Sub(s.node.Now()))
	}

	s.addLeases(&state)
	s.addWaiters(&state, q.Waiters, most)
	return state
}

// addWaiters lists the callers that wait for a lock, in the order of this peer. The argument direct has
// those in the lock's own queue.
func (s *State) addWaiters(state *LockState, direct []Waiter, most int) {
	now := s.node.WallTime()
	add := func(p *Parked, place int) {
		if len(state.Waiters) >= most {
			state.More++
			return
		}
		waited := max(0, now.Sub(p.Since)) // A caller may be parked during this turn.
		state.Waiters = append(state.Waiters, WaiterState{About: p.About, For: waited, Step: p.Step, Line: place})
	}

	parked := s.gate.Parked(state.Name)
	var line Queue
	var queued map[uint64]*Parked
	if len(parked) > 0 {
		line = s.node.Queue(reservation.Line(state.Name))
		queued = findQueued(parked, slices.Concat(direct, line.Waiters))
		state.Requested, state.LineStamp = parked[0].Since, line.Stamp
	}

	// First come the parked callers that are at the gate, or between two requests.
	for _, p := range parked {
		holds := state.Hold != nil && state.Hold.ID == p.ID
		if queued[p.ID] == nil && !holds {
			add(p, 0)
		}
	}

	for _, w := range direct {
		if !w.Unlisted {
			add(&Parked{About: *w.About, Since: w.Since}, 0)
		} else if p := queued[w.ID]; p != nil {
			add(p, 0)
		}
	}

	// All holds of a line are hidden, and they have the first places.
	for i, w := range line.Waiters {
		if p := queued[w.ID]; p != nil {
			add(p, line.Hidden+1+i)
		}
	}
}

// findQueued returns the parked callers that have a request among the waiters, by ID. The other
// waiters map to nil.
func findQueued(parked []*Parked, waiters []Waiter) map[uint64]*Parked {
	queued := make(map[uint64]*Parked, len(parked))
	for _, w := range waiters {
		queued[w.ID] = nil
	}
	for _, p := range parked {
		if _, waits := queued[p.ID]; waits {
			queued[p.ID] = p
		}
	}
	return queued
}

package lockview

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/conchlock/conch/algo"
)

// A lease can outlast the last peer that answers for its hold: that peer has let the hold go, has
// restarted, or is down. The lock then has no known holder, and still cannot be had. This file collects
// what a peer knows of such leases.

// sharing is a process that can list the sharers of its locks, as relay.Process does.
type sharing interface {
	Sharers(lock string) (all, carried []algo.Sharer)
	Shared() []string
}

// LooseHold is a hold that has left this peer. It may have moved and ended since, so it explains
// a wait only while the voters still have a lease for this peer.
type LooseHold struct {
	Token algo.Token
	Label string
	Whole bool
	Moved bool // Another peer has resumed it, so its lease is no longer this peer's.
	Dead  bool // Its program has ended.

	until algo.Instant // No lease that this peer has asked for lasts longer.
}

// AddLoose remembers a hold for one TTL.
func (s *State) AddLoose(lock string, h LooseHold) {
	h.until = s.node.Now().Add(s.agreement.TTL())
	s.loose[lock] = append(s.loose[lock], h)
}

// MarkDead takes note that the program of a hold has ended, if that hold is loose.
func (s *State) MarkDead(lock string, token algo.Token) {
	for i, h := range s.loose[lock] {
		if h.Token == token {
			s.loose[lock][i].Dead = true
			s.Notify(lock)
		}
	}
}

// SupersedeLoose forgets what a hold that begins here proves to be over: its own earlier time at this
// peer, and the holds that exclude it.
func (s *State) SupersedeLoose(lock string, token algo.Token, whole bool) {
	s.forgetLoose(lock, func(old LooseHold) bool { return old.Token == token || old.Whole || whole })
}

// ExpireLoose forgets the loose holds whose leases have ended.
func (s *State) ExpireLoose() {
	now := s.node.Now()
	for lock := range s.loose {
		s.forgetLoose(lock, func(h LooseHold) bool { return h.until <= now })
	}
}

func (s *State) forgetLoose(lock string, isOver func(LooseHold) bool) {
	left := slices.DeleteFunc(s.loose[lock], isOver)
	if len(left) == 0 {
		delete(s.loose, lock)
	} else {
		s.loose[lock] = left
	}
}

// addLeases adds to the state of a lock the leases that this peer knows of.
func (s *State) addLeases(state *LockState) {
	if s.env.Leaser == nil {
		return
	}

	now := s.node.Now()
	to, until := s.env.Leaser.Lent(state.Name)
	if to != "" && until > now {
		state.LentTo, state.LentFor = to, time.Duration(until.Sub(now))
		state.LentToRestarted = s.peers.HasStartedSince(to, until.Add(-s.agreement.TTL()))
	}

	// A view that has a holder needs no other explanation.
	if state.Hold != nil {
		return
	}
	state.Stays = s.stays(state.Name)
	describeLoose(state, s.loose[state.Name])
}

// describeLoose adds the loose holds of a lock to its state.
func describeLoose(state *LockState, loose []LooseHold) {
	for _, h := range loose {
		if !h.Dead {
			state.Moving = append(state.Moving, uint64(h.Token))
		}
		if !h.Moved {
			state.LetGo, state.LetGoLabel = true, h.Label
		}
	}
	state.LetGoDead = state.LetGo && len(state.Moving) == 0
}

// stays sums up the sharers that may keep others out although no peer lists them. Any other sharer
// is no obstacle: its peer confirms at once that it has left.
func (s *State) stays(lock string) []Stay {
	process, ok := s.env.Leaser.(sharing)
	if !ok {
		return nil
	}

	var stays []Stay
	add := func(sharer algo.Sharer) {
		stay := Stay{
			Peer:      sharer.Peer,
			For:       time.Duration(sharer.Until.Sub(s.node.Now())),
			Restarted: s.peers.IsReplaced(sharer.Peer, sharer.Incarnation),
		}
		i := slices.IndexFunc(stays, func(old Stay) bool { return old.Peer == stay.Peer && old.Restarted == stay.Restarted })
		if i >= 0 {
			stays[i].For = max(stays[i].For, stay.For)
		} else if stay.For > 0 {
			stays = append(stays, stay)
		}
	}

	all, carried := process.Sharers(lock)
	for _, sharer := range all {
		if s.peers.IsReplaced(sharer.Peer, sharer.Incarnation) || s.peers.IsUnreachable(sharer.Peer) {
			add(sharer)
		}
	}
	for _, sharer := range carried {
		add(sharer)
	}

	slices.SortStableFunc(stays, func(a, b Stay) int { return cmp.Compare(a.Peer, b.Peer) })
	return stays
}

// leased lists the locks for which addLeases may add anything. Those with a loose hold come first,
// because a list may be cut, and most of the others were merely used a moment ago.
func (s *State) leased() []string {
	others := s.env.Leaser.Lends()
	if process, ok := s.env.Leaser.(sharing); ok {
		others = append(others, process.Shared()...)
	}

	others = slices.DeleteFunc(others, func(lock string) bool { return len(s.loose[lock]) > 0 })
	slices.Sort(others)
	return append(slices.Sorted(maps.Keys(s.loose)), slices.Compact(others)...)
}

// AwaitedLoose returns the label of a hold that was let go here, and whose lease still keeps others out
// of a lock. Only a voter can tell that.
func (s *State) AwaitedLoose(lock string) (label string, found bool) {
	if len(s.loose[lock]) == 0 {
		return "", false
	}

	state := LockState{Name: lock}
	s.addLeases(&state)

	self := s.env.Setup.Self
	staysHere := slices.ContainsFunc(state.Stays, func(stay Stay) bool { return stay.Peer == self })
	leasedHere := state.LentTo == self || staysHere
	return state.LetGoLabel, state.LetGo && leasedHere
}

package session

import (
	"slices"

	"github.com/conchlock/conch/internal/hold/locker"
)

// A client may have taken a hold with a ticket to another peer, or lost the hold before it was resumed
// here. In the first case, its keep-alives say that the session is retired. In the second, it releases
// the hold before its next keep-alive. So any other keep-alive shows that the client still used the hold
// here when it got the answer to the keep-alive before.

// probe asks whether the client still uses a hold at this peer. The mutex table.mu guards it.
type probe struct {
	of        *request
	sent      bool          // A keep-alive has been answered since the question arose.
	confirmed chan struct{} // It is closed if the answer is yes.
}

// program returns what the peer needs of the client in order to carry a hold.
func (s *Session) program(r *request) locker.Program {
	return locker.Program{Renewed: s.refresh, Present: func() <-chan struct{} { return s.probe(r) }}
}

// probe is locker.Program.Present. It wakes a keep-alive that waits for news, so that the caller waits
// only for a round trip.
func (s *Session) probe(r *request) <-chan struct{} {
	s.table.mu.Lock()
	defer s.table.mu.Unlock()
	if i := slices.IndexFunc(s.probes, func(p *probe) bool { return p.of == r && !p.sent }); i >= 0 {
		return s.probes[i].confirmed
	}
	p := &probe{of: r, confirmed: make(chan struct{})}
	if r.unlocked {
		close(p.confirmed)
		return p.confirmed
	}
	s.probes = append(s.probes, p)
	select {
	case s.probed <- struct{}{}:
	default:
	}
	return p.confirmed
}

// sendProbes records that a keep-alive is being answered. The caller holds table.mu.
func (s *Session) sendProbes() {
	for _, p := range s.probes {
		p.sent = true
	}
}

// Retire records that the client has left the session, so any hold with a ticket may have moved.
func (s *Session) Retire() {
	s.table.mu.Lock()
	defer s.table.mu.Unlock()
	s.retired = true
}

// confirmPresence records that a keep-alive has arrived.
func (s *Session) confirmPresence() {
	s.table.mu.Lock()
	defer s.table.mu.Unlock()
	s.probes = slices.DeleteFunc(s.probes, func(p *probe) bool { return s.requests[p.of.ID] != p.of || s.resumesReleased(p.of) })
	s.confirmProbes(func(p *probe) bool { return p.sent && !s.retired })
}

// confirmRelease records that the client has used a hold here to its end. The caller holds table.mu.
func (s *Session) confirmRelease(r *request) {
	r.unlocked = !s.retired
	s.confirmProbes(func(p *probe) bool { return p.of.unlocked })
}

func (s *Session) confirmProbes(answered func(*probe) bool) {
	for _, p := range s.probes {
		if answered(p) {
			close(p.confirmed)
		}
	}
	s.probes = slices.DeleteFunc(s.probes, answered)
}

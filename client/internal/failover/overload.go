package failover

import (
	"slices"
	"time"
)

// spareTime is the least time between two attempts at one address that are made only because of
// overload. If all peers are overloaded, the clients that they refuse must cost them less than holders.
const spareTime = time.Minute

// Leaving reports whether the client looks for another peer because its own is overloaded.
func (m *Machine) Leaving() bool { return m.current != nil && m.current.leaving }

// overloaded records a refusal. The session's own address may be that of a load balancer, so it is
// tried, too, but only when the refusals have gone on for spareTime. Requests that wait at the peer
// would lose their places, so they keep the client there for just as long.
func (m *Machine) overloaded(s *session) {
	if i := indexOf(m.addrs, s.addr); i >= 0 && !s.refused {
		m.addrs[i].spared = m.now + spareTime
	}
	if !s.refused || m.now > s.lastRefusal+spareTime {
		s.firstRefusal = m.now
	}
	s.refused, s.lastRefusal = true, m.now
	if s.requests == 0 || m.now >= s.firstRefusal+spareTime {
		s.leaving = true
	}
}

// planLeaving keeps the client at its peer if it holds a lock, or has no other address to try.
func (m *Machine) planLeaving() {
	if s := m.current; m.Leaving() {
		s.leaving = !m.has(s, m.live) && (len(m.attempts) > 0 || slices.ContainsFunc(m.addrs, m.alternative))
	}
}

// alternative reports whether an address is worth an attempt to leave an overloaded peer.
func (m *Machine) alternative(a *address) bool {
	return m.Leaving() && m.now >= a.spared && !(a.isSocket() && a.name == m.current.addr)
}

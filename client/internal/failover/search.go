package failover

import (
	"slices"
	"strings"
	"time"
)

// AttemptTime is how long a Dial may take. Until then a slow attempt keeps its chance, while later
// ones run beside it.
const AttemptTime = 10 * time.Second

// search is the state of the search for a peer.
type search struct {
	wanted    bool // From the first Want on, the client always has a session or looks for one.
	searching bool
	resolving bool
	resolved  Time // The latest Resolve began then.
	addrs     []*address
	former    []*address // These have left the list. They keep their back-off in case they return.
	next      int        // It is the index of the address whose turn is next.
	last      string     // It is the address of the latest current session.
	attempts  []attempt  // The oldest comes first.
	hurried   bool       // See Machine.Hurry.
}

type address struct {
	name              string
	dialed, handshake Time // The latest of each began then.
	spared            Time // Until then, overload is no reason to dial the address.
	tries             int
	failed            bool // An attempt has ended since the last Unreachable.
}

// isSocket reports whether the address has only one peer. Behind a TCP address there may be several.
func (a *address) isSocket() bool { return strings.HasPrefix(a.name, "unix:") }

// attempt is a Dial that is under way.
type attempt struct {
	call, session int
	addr          *address
	began, active Time // These are the times of its start and of its latest progress.
	connected     bool
	answered      bool // The other side has answered a step of the handshake.
}

// want shortens the back-off, so that a new caller finds a peer that has just come back.
func (m *Machine) want() {
	m.wanted = true
	for _, a := range m.addrs {
		a.tries = min(a.tries, 3)
	}
}

// setAddresses replaces the list of addresses. It keeps those at which the client has a session.
func (m *Machine) setAddresses(names []string) {
	m.resolving = false
	if len(names) == 0 {
		m.do(Action{Kind: Unreachable})
		return
	}
	old := slices.Concat(m.addrs, m.former)
	m.addrs = nil
	names = slices.Clone(names)
	for _, s := range m.sessions {
		names = append(names, s.addr)
	}
	for _, name := range names {
		if indexOf(m.addrs, name) >= 0 {
			continue
		}
		a := &address{name: name, dialed: -Never, handshake: -Never, spared: -Never}
		if i := indexOf(old, name); i >= 0 {
			a = old[i]
		}
		m.addrs = append(m.addrs, a)
	}
	m.former = slices.DeleteFunc(old, func(a *address) bool {
		return slices.Contains(m.addrs, a) || m.now > a.dialed+AttemptTime+maxPause
	})
}

func indexOf(addrs []*address, name string) int {
	return slices.IndexFunc(addrs, func(a *address) bool { return a.name == name })
}

// connected records the progress of an attempt. It lets a new connection begin its handshake, unless
// the address has just had one: after an outage, many dials can succeed at the same moment.
func (m *Machine) connected(call int) {
	i := slices.IndexFunc(m.attempts, func(a attempt) bool { return a.call == call })
	switch {
	case i < 0:
	case m.attempts[i].connected:
		m.attempts[i].active, m.attempts[i].answered = m.now, true
	case m.now < m.attempts[i].addr.handshake+m.gap():
		m.do(Action{Kind: Abort, Call: call})
		m.attempts = slices.Delete(m.attempts, i, i+1)
	default:
		a := &m.attempts[i]
		a.connected, a.active, a.addr.handshake = true, m.now, m.now
		m.withdraw(a.addr)
	}
}

// withdraw is called when a handshake begins at an address. If the client is part of a crowd, it
// aborts those at other addresses that have had no answer for half of the lease. A peer skips a
// connection that is closed before its turn, so the crowd changes queues instead of being served twice.
func (m *Machine) withdraw(to *address) {
	until, grace := m.stake()
	m.attempts = slices.DeleteFunc(m.attempts, func(a attempt) bool {
		if grace == 0 || a.addr == to || !a.connected || a.answered || m.now < a.began+(until-a.began)/2 {
			return false
		}
		m.do(Action{Kind: Abort, Call: a.call})
		return true
	})
}

// finish removes an attempt. If the search goes on, its address has failed, unless an older attempt
// there still has a chance.
func (m *Machine) finish(call int) (a attempt, ok bool) {
	i := slices.IndexFunc(m.attempts, func(a attempt) bool { return a.call == call })
	if i < 0 {
		return a, false
	}
	a = m.attempts[i]
	if !slices.ContainsFunc(m.attempts[:i], func(older attempt) bool { return older.addr == a.addr }) {
		a.addr.failed = true
	}
	m.attempts = slices.Delete(m.attempts, i, i+1)
	return a, true
}

// stuck returns the oldest retired session at an address that needs a new connection, because it is
// late and has a hold that cannot leave it. The name "" stands for every address.
func (m *Machine) stuck(name string) *session {
	for _, s := range m.sessions {
		if s != m.current && !s.ended && (name == "" || name == s.addr) &&
			m.has(s, func(h *hold) bool { return m.live(h) && !h.ticket }) && m.silent(s) && m.reached(m.deadline(s)) {
			return s
		}
	}
	return nil
}

func (m *Machine) planSearch() {
	if m.current != nil {
		m.last = m.current.addr
	}
	late := m.wanted && (m.current == nil || m.reached(m.deadline(m.current)))
	if !late && !m.Leaving() && m.stuck("") == nil {
		m.endSearch()
		return
	}
	if !m.searching {
		m.beginSearch()
	}
	for len(m.attempts) > 0 && m.reached(m.attempts[0].began+AttemptTime) {
		m.do(Action{Kind: Abort, Call: m.attempts[0].call})
		m.finish(m.attempts[0].call)
	}
	if len(m.addrs) == 0 {
		if !m.resolving && m.reached(m.resolved+m.gap()) {
			m.resolve()
		}
		return
	}
	if late && !slices.ContainsFunc(m.addrs, func(a *address) bool { return !a.failed }) {
		for _, a := range m.addrs {
			a.failed = false
		}
		m.do(Action{Kind: Unreachable})
	}
	if m.reached(m.turn()) && m.dial(late) {
		m.reached(m.turn())
	}
}

// beginSearch chooses the first address. It is that of the session, where waiters have their places,
// unless the peer has said that it is of no use, or a renewal is overdue.
func (m *Machine) beginSearch() {
	m.searching = true
	s := m.current
	m.next = indexOf(m.addrs, m.last)
	if s == nil || !s.broken && (!s.serves || s.leaving || m.has(s, func(h *hold) bool { return h.ticket })) {
		m.next++
	}
	m.next = max(m.next, 0)
}

func (m *Machine) endSearch() {
	for _, a := range m.attempts {
		m.do(Action{Kind: Abort, Call: a.call})
	}
	for _, a := range m.addrs {
		a.tries, a.failed = 0, false
	}
	m.searching, m.attempts = false, nil
}

func (m *Machine) resolve() {
	m.resolving, m.resolved = true, m.now
	m.do(Action{Kind: Resolve})
}

// dial begins an attempt at the next address that is worth one and has had its pause, if there is
// one. Unless the current session is late or the client is leaving it, dial only looks for the
// sessions that are stuck.
func (m *Machine) dial(late bool) bool {
	for range m.addrs {
		m.next %= len(m.addrs)
		a := m.addrs[m.next]
		m.next++
		s, alternative := m.stuck(a.name), m.alternative(a)
		if s == nil && !late && !alternative {
			continue
		}
		if s == nil && m.current != nil && m.current.addr == a.name {
			if s = m.current; a.isSocket() && !m.silent(s) {
				continue
			}
		}
		if !m.reached(m.rest(a)) {
			continue
		}
		if alternative {
			a.spared = m.now + spareTime
		}
		m.calls++
		try := attempt{call: m.calls, addr: a, began: m.now, active: m.now}
		if s != nil {
			try.session = s.id
		}
		a.dialed, a.tries, m.attempts = m.now, a.tries+1, append(m.attempts, try)
		m.do(Action{Kind: Dial, Call: try.call, Addr: a.name, Session: try.session, Open: late || alternative})
		if !m.resolving && m.now >= m.resolved+m.gap() {
			m.resolve()
		}
		return true
	}
	return false
}

// stake returns the end of the first lease, or Never without one, and the grace that the holds can
// afford. They can afford none if one of them cannot move, or if others wait for its release.
func (m *Machine) stake() (until, grace Time) {
	until, grace = Never, m.grace
	for i := range m.holds {
		if h := &m.holds[i]; m.live(h) {
			if until = min(until, h.until); h.unlocking || h.pinned() {
				grace = 0
			}
		}
	}
	return until, grace
}

// turn returns when the next attempt may begin. An attempt with a connection may only be slow: when a
// busy peer fails, all its clients connect to the next one at once, and more handshakes would make
// that one slower still. So the pause doubles with each such attempt, and progress restarts it.
// But a part of the lease is always left for the next address. That part is smaller after an answer,
// which shows that the peer does not hang.
func (m *Machine) turn() Time {
	if len(m.attempts) == 0 {
		return m.now
	}
	began, active, answered, connected := m.attempts[len(m.attempts)-1].began, -Never, -Never, 0
	for _, a := range m.attempts {
		if active = max(active, a.active); a.connected {
			connected++
		}
		if a.answered {
			answered = max(answered, a.active)
		}
	}
	until, grace := m.stake()
	turn := began + min(grace, (until-began)/10)
	if connected > 0 {
		pause := min(max(m.gap(), handshakeCost*grace)<<min(connected-1, 10), m.term/2)
		if m.last != "" && grace == 0 { // The client is known not to be part of a crowd, or cannot wait.
			pause = min(pause, maxPause)
		}
		latest := max(began+(until-began)/Time(1+connected), answered+(until-answered)/3)
		turn = min(active+pause, latest)
	}
	return max(turn, began+m.stagger())
}

// rest returns when an address may be dialed again.
func (m *Machine) rest(a *address) Time {
	until, grace := m.stake()
	limit := maxPause
	if m.hurried && m.last == "" {
		limit = hurriedPause
	}
	if until != Never {
		limit = min(limit, max(m.term/50, m.stagger()))
	}
	rest := a.handshake + m.gap() + min(grace, (until-a.handshake)/10)
	return max(rest, a.dialed+backoff(max(a.tries, 1), limit))
}

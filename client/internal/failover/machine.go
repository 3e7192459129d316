// Package failover decides through which peer a client works, and when its holds move. It is a
// pure state machine: it reads no clock and does no I/O. A driver reports events to [Machine.Step]
// and carries out the actions that it returns. Package client is such a driver.
//
// The machine has four parts, which docs/internals/protocol.md specifies:
//
//   - One deadline says whether the current session is late (sessions.go).
//   - One search looks for a peer while it is, with one back-off for each address (search.go).
//   - Holds with tickets follow the current session, by rule 48 of relay (holds.go).
//   - A client without holds leaves a peer that is overloaded (overload.go).
//
// The files in testdata are recorded runs, one step on each line. A client in another language
// replays them to show that its machine is the same.
package failover

import "time"

const (
	// defaultTerm is assumed until a peer has named its TTL.
	defaultTerm = 5 * time.Second
	// shortHold is how long a hold lasts before it gets a ticket and its session listens for news.
	// Most holds are shorter, and cost neither.
	shortHold = 50 * time.Millisecond
	// A pause after a failure doubles from minPause to at most maxPause.
	minPause = 20 * time.Millisecond
	maxPause = time.Second
	// hurriedPause replaces maxPause after Hurry.
	hurriedPause = 500 * time.Millisecond
)

// Machine is the failover state of one client. It is not safe for concurrent use.
type Machine struct {
	term, grace Time // These are from the latest answer of a current session.
	calls       int  // It is the number of the latest Dial or KeepAlive.

	sessions []*session // The oldest comes first.
	current  *session   // It takes new requests, and may be nil.
	holds    []hold     // They are sorted by number.
	search

	now, wake Time
	actions   []Action
}

// New returns a machine that does nothing until it is told Want.
func New() *Machine {
	return &Machine{term: defaultTerm, wake: Never, search: search{resolved: -Never}}
}

// Hurry makes the machine try each address more often, until it has its first session.
func (m *Machine) Hurry() { m.hurried = true }

// Step takes an event, and returns the actions to carry out in order and the time at which the
// machine needs a Tick. A Tick that comes early or twice does no harm. Time must not go back.
func (m *Machine) Step(now Time, e Event) (actions []Action, wake Time) {
	m.now, m.actions = now, nil
	if replan := m.apply(e); replan {
		m.wake = Never
		m.planHolds()
		m.planSessions()
		m.planLeaving()
		m.planSearch()
	}
	return m.actions, m.wake
}

// apply records an event. It returns false for the start and the end of a short hold, whose cost
// must not grow with the number of other holds.
func (m *Machine) apply(e Event) (replan bool) {
	switch e.Kind {
	case Want:
		m.want()
	case Addresses:
		m.setAddresses(e.Addrs)
	case Connected:
		m.connected(e.Call)
	case Opened:
		m.opened(e)
	case Answered:
		m.answered(e)
	case Failed:
		m.failed(e.Call)
	case Prompt, Stopping, Ended, Overloaded:
		if s := m.session(e.Session); s != nil {
			m.applyToSession(s, e.Kind)
		}
	case Requested, Settled:
		return m.countRequest(e)
	case Granted:
		m.granted(e)
		return e.Eager || m.Leaving()
	case Forget:
		return m.forget(e.Hold)
	case TicketIssued, TicketFailed, TicketRefused, Resumed, LetGo, Refused, Lost, Unlock:
		if i, ok := m.findHold(e.Hold); ok {
			m.applyToHold(&m.holds[i], e)
		}
	}
	return true
}

func (m *Machine) do(a Action) { m.actions = append(m.actions, a) }

// reached reports whether a time has come. If not, the machine wakes up then.
func (m *Machine) reached(t Time) bool {
	if t > m.now {
		m.wake = min(m.wake, t)
	}
	return t <= m.now
}

// stagger is the least time that an attempt gets before the next one begins.
func (m *Machine) stagger() Time { return min(m.term/10, 100*time.Millisecond) }

// gap is the least time between two handshakes at one address.
func (m *Machine) gap() Time { return min(m.term/10, 250*time.Millisecond) }

// backoff returns the pause after the given number of tries, which is at least 1.
func backoff(tries int, limit Time) Time { return min(minPause<<min(tries-1, 10), limit) }

package site

import (
	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/algo/relay/internal/msg"
)

// Slack returns by how much two clocks can differ over the time d.
func (s *Site) Slack(d algo.Duration) algo.Duration {
	return d/1_000_000*algo.Duration(2*s.drift) + d%1_000_000*algo.Duration(2*s.drift)/1_000_000
}

// Receipt pairs the clock reading in a message with the receiver's own at its arrival.
type Receipt struct {
	Asked algo.Instant // by the sender's clock
	Got   algo.Instant // by this peer's
}

// Lease turns an instant of this peer's clock into a lease for the sender.
func (r Receipt) Lease(until algo.Instant) msg.Lease {
	return msg.Lease{Asked: r.Asked, Length: until.Sub(r.Got)}
}

// DeadlineOf turns a lease into an instant of this peer's clock, early enough even if the granter's
// clock is faster. It returns 0 for a lease that no honest peer grants.
func (s *Site) DeadlineOf(m msg.Lease) algo.Instant {
	if m.Asked > s.Now || m.Length < 0 || m.Length > 4*s.Longest() {
		return 0
	}
	return m.Asked.Add(m.Length - s.Slack(m.Length))
}

// Alarm finds the earliest of the instants that are still to come.
type Alarm struct {
	Now, At algo.Instant
	Parked  bool
}

// Set asks for a step at t, unless that has passed.
func (a *Alarm) Set(t algo.Instant) {
	if t > a.Now {
		a.At = min(a.At, t)
	}
}

// SetLease is Set for an instant that each renewal moves. A parked lock does without these, since
// its bundle watches its lease.
func (a *Alarm) SetLease(t algo.Instant) {
	if !a.Parked {
		a.Set(t)
	}
}

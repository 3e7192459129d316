package algo

import (
	"cmp"
	"strconv"
)

// Time is a reading of a Lamport clock. It is always less than 2^53, so that fencing
// tokens made from it are exact in JSON.
type Time uint64

// MaxTime is the largest Time. At a million events a second it is reached after 285
// years. Messages with a larger time are refused on arrival.
const MaxTime Time = 1<<53 - 1

// Incarnation numbers the starts of a peer. Each start has a larger number than the one
// before.
type Incarnation uint64

// Token is a fencing token. It grows with every hold of a lock.
type Token uint64

// Stamp identifies a request and determines its place in the queue. Stamps are ordered
// by the Lamport time at which the request was made, then by peer name, then by
// incarnation (Lamport, CACM 1978, the total order "=>").
type Stamp struct {
	Time        Time
	Peer        PeerName
	Incarnation Incarnation
}

// Compare returns a negative number if s is older than t, and so comes before it, a
// positive number if it is younger, and 0 if they are equal.
func (s Stamp) Compare(t Stamp) int {
	if c := cmp.Compare(s.Time, t.Time); c != 0 {
		return c
	}
	if c := cmp.Compare(s.Peer, t.Peer); c != 0 {
		return c
	}
	return cmp.Compare(s.Incarnation, t.Incarnation)
}

// IsZero reports whether s is the zero Stamp, which identifies no request.
func (s Stamp) IsZero() bool { return s == Stamp{} }

// String returns the time and the peer of the stamp: "4.c" is the request that c made
// at Lamport time 4.
func (s Stamp) String() string {
	return strconv.FormatUint(uint64(s.Time), 10) + "." + string(s.Peer)
}

// Clock is a Lamport clock (CACM 1978, IR1 and IR2). Whatever drives a Process keeps
// one for it. The zero value reads 0.
type Clock struct{ now Time }

// ClockAt returns a clock that reads t.
func ClockAt(t Time) Clock { return Clock{now: t} }

// Now returns the time of the last event.
func (c *Clock) Now() Time { return c.now }

// Tick advances the clock for an event of this peer (IR1) and returns the new time.
func (c *Clock) Tick() Time {
	c.now++
	return c.now
}

// Receive advances the clock for a message that was sent at time t (IR2) and returns
// the new time.
func (c *Clock) Receive(t Time) Time {
	c.now = max(c.now, t)
	return c.Tick()
}

// yearOfTokens is how many tokens a lock uses in a year at the highest rate that Conch allows for, which
// is one in a microsecond.
const yearOfTokens Token = 365 * 24 * 3600 * 1e6

// Tokens never fall, and peers refuse numbers above MaxTime. So a token from outside has to leave
// decades of room. A recovery accepts more, because it may follow a restore.
const (
	MaxRestored  = Token(MaxTime) - 30*yearOfTokens
	MaxRecovered = Token(MaxTime) - 20*yearOfTokens
)

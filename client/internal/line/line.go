// Package line decides which requests a client sends to its peer, and which callers wait in the client.
//
// A peer limits the holds and requests of a session, so the callers of one busy lock could leave no room
// for any other lock. The rule is: a request is sent if no other request for its lock waits at the peer,
// or if the client has fewer than [Crowd] holds and requests. All other callers wait in a line for their lock.
//
// Readers that came to the peer one at a time would also enter one at a time, with a writer between any two.
// So requests that a peer answers together may use half of the remaining room, in groups of limited size.
//
// # Invariants
//
//  1. The callers in a line get their turns in the order in which they came, and no new caller passes them.
//  2. A caller gets its turn only after the one before it has sent its request, or has left. So the
//     requests reach the peer in that order, too.
//  3. The first caller of a line has its turn whenever the rule allows its request. So every line has a
//     request that is under way, and the end of that request moves the line on.
package line

import (
	"container/list"
	"slices"
)

const (
	// Places is how many holds and requests a peer of any release allows a session.
	Places = 1024
	// Crowd is the number of holds and requests from which callers wait in line.
	Crowd = Places / 2

	// Up to maxGroup requests for a lock may wait at the peer together, until the client has groupCrowd.
	maxGroup   = Places / 8
	groupCrowd = Crowd + Places/4
)

// Key names a line. The zero Key is for requests that are always sent at once.
type Key struct {
	Lock string
	// Owner and Step set the callers of a detached lock apart from those who wait for its end.
	Owner string
	Step  bool
}

// Lines has the lines of one client. The zero value is ready for use. It is not safe for concurrent use.
type Lines struct {
	holds, requests int
	underWay        map[Key]int // requests that were allowed, and have not ended

	byKey map[Key]*line
	byAge []*line
}

// line has the callers of one lock that have not sent their requests. It is never empty.
type line struct {
	key     Key
	callers list.List // of *Caller
}

// Caller is a caller that has to wait.
type Caller struct {
	// Done is closed when the caller has its turn, or when Err is set.
	Done chan struct{}
	// Err is the argument of Dismiss.
	Err error

	inGroup bool
	hasTurn bool
	line    *line // nil once the caller is out of the line
	place   *list.Element
}

// Enter returns nil if a request may be sent at once. Otherwise it puts the caller in line. Either way,
// call Leave with the same key and the result. The argument inGroup says that a peer can answer many
// requests like this one together.
func (l *Lines) Enter(key Key, inGroup bool) *Caller {
	q := l.byKey[key]
	if q == nil && l.allows(key, inGroup) {
		l.count(key, 1)
		return nil
	}

	if q == nil {
		q = l.open(key)
	}
	c := &Caller{Done: make(chan struct{}), inGroup: inGroup, line: q}
	c.place = q.callers.PushBack(c)
	return c
}

// Sent says that a caller has used its turn: no later request can pass its own any more.
func (l *Lines) Sent(c *Caller) {
	if q := c.line; q != nil {
		l.remove(c)
		l.advance(q)
	}
}

// Leave says that a request was granted or has failed, or that its caller has given up in line. For a
// Caller, a second call has no effect.
func (l *Lines) Leave(key Key, c *Caller) {
	if c == nil || c.hasTurn {
		l.count(key, -1)
	}
	if c != nil {
		c.hasTurn = false
		if c.line != nil {
			l.remove(c)
		}
	}

	if q := l.byKey[key]; q != nil {
		l.advance(q)
	}
	l.fill()
}

// SetHolds says how many holds the client has, in any session.
func (l *Lines) SetHolds(n int) {
	l.holds = n
	l.fill()
}

// Dismiss fails all callers that are waiting for their turns.
func (l *Lines) Dismiss(err error) {
	for _, q := range slices.Clone(l.byAge) {
		for q.callers.Len() > 0 {
			c := q.callers.Back().Value.(*Caller)
			if c.hasTurn {
				break
			}
			l.remove(c)
			c.Err = err
			close(c.Done)
		}
	}
}

// allows is the rule.
func (l *Lines) allows(key Key, inGroup bool) bool {
	if key == (Key{}) || l.used() < Crowd {
		return true
	}
	ofLock := l.underWay[key]
	fitsGroup := inGroup && ofLock < maxGroup && l.used() < groupCrowd
	return ofLock == 0 || fitsGroup
}

func (l *Lines) used() int { return l.holds + l.requests }

// advance gives the first caller of a line its turn, if the rule allows that.
func (l *Lines) advance(q *line) {
	if q.callers.Len() == 0 {
		return
	}
	if first := q.callers.Front().Value.(*Caller); !first.hasTurn && l.allows(q.key, first.inGroup) {
		l.count(q.key, 1)
		first.hasTurn = true
		close(first.Done)
	}
}

// fill gives room that has become free to the lines.
func (l *Lines) fill() {
	for _, q := range l.byAge {
		if l.used() >= groupCrowd {
			return
		}
		l.advance(q)
	}
}

func (l *Lines) count(key Key, change int) {
	if l.underWay == nil {
		l.underWay = make(map[Key]int)
	}
	l.requests += change
	if n := l.underWay[key] + change; n > 0 {
		l.underWay[key] = n
	} else {
		delete(l.underWay, key)
	}
}

func (l *Lines) open(key Key) *line {
	if l.byKey == nil {
		l.byKey = make(map[Key]*line)
	}
	q := &line{key: key}
	l.byKey[key], l.byAge = q, append(l.byAge, q)
	return q
}

// remove takes a caller out of its line, and drops a line that is then empty.
func (l *Lines) remove(c *Caller) {
	q := c.line
	q.callers.Remove(c.place)
	c.line = nil

	if q.callers.Len() == 0 {
		delete(l.byKey, q.key)
		l.byAge = slices.DeleteFunc(l.byAge, func(other *line) bool { return other == q })
	}
}

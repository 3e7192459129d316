package sim

import (
	"fmt"
	"slices"

	"github.com/conchlock/conch/algo"
)

// Crowd is an open cluster of any size in virtual time, for counting messages and round trips.
// Nothing fails in it, and every message takes Delay. Peers are numbered from 0, voters first.
// Two peers without a vote have a link only if one of them has asked for it.
type Crowd struct {
	Delay algo.Duration
	// Setup is how long it takes to make a link on demand. If it is 0, none is ever made.
	Setup algo.Duration
	Now   algo.Instant
	Sent  int // messages so far, with upkeep
	// Entered is told when a peer enters. It must not call the Crowd, except for After.
	Entered func(peer int, o algo.Output)

	peers  []*member
	places map[algo.PeerName]int
	linked map[[2]int]bool // by the lower and the higher number
	due    []errand        // sorted by time
}

// member is a peer of a Crowd.
type member struct {
	name    algo.PeerName
	process algo.Process
	clock   algo.Clock
	wake    algo.Instant // of its next Tick on the list, or Never
}

type errand struct {
	at algo.Instant
	do func()
}

// NewCrowd starts so many voters and other peers, as after a clean shutdown, with all links to
// the voters up.
func NewCrowd(create NewProcess, voters, others int, ttl, delay algo.Duration) *Crowd {
	c := &Crowd{Delay: delay, Now: 1, places: make(map[algo.PeerName]int), linked: make(map[[2]int]bool)}
	names := make([]algo.PeerName, voters+others)
	for i := range names {
		names[i] = algo.PeerName(fmt.Sprintf("p%05d", i))
	}
	for i, name := range names {
		known := slices.DeleteFunc(slices.Clone(names[:voters]), func(v algo.PeerName) bool { return v == name })
		c.places[name] = i
		c.peers = append(c.peers, &member{name: name, wake: algo.Never, process: create(algo.Setup{
			Self: name, Incarnation: 1, Others: known, Voters: names[:voters], Open: true,
			TTL: ttl, Linger: ttl / 4, Drift: defaultDrift, Now: c.Now, Kept: true,
		})})
		for v := range min(i, voters) {
			c.link(v, i, 0)
		}
	}
	c.Pass(2 * delay)
	c.Sent = 0
	return c
}

// Links counts the pairs of peers that have a link.
func (c *Crowd) Links() int { return len(c.linked) }

// link makes a link after some time, unless there is one.
func (c *Crowd) link(i, j int, takes algo.Duration) {
	if pair := [2]int{min(i, j), max(i, j)}; !c.linked[pair] {
		c.linked[pair] = true
		c.After(takes, func() {
			c.Step(i, algo.Input{Kind: algo.Contact, From: c.peers[j].name, Incarnation: 1})
			c.Step(j, algo.Input{Kind: algo.Contact, From: c.peers[i].name, Incarnation: 1})
		})
	}
}

// After does something when so much time has passed.
func (c *Crowd) After(d algo.Duration, do func()) {
	at := c.Now.Add(d)
	k, _ := slices.BinarySearchFunc(c.due, at, func(e errand, t algo.Instant) int {
		if e.at <= t {
			return -1
		}
		return 1
	})
	c.due = slices.Insert(c.due, k, errand{at, do})
}

// Pass lets time pass.
func (c *Crowd) Pass(d algo.Duration) {
	end := c.Now.Add(d)
	for len(c.due) > 0 && c.due[0].at <= end {
		e := c.due[0]
		c.due, c.Now = c.due[1:], e.at
		e.do()
	}
	c.Now = end
}

// Step gives a peer an input now.
func (c *Crowd) Step(i int, in algo.Input) { c.step(i, in, 0) }

func (c *Crowd) step(i int, in algo.Input, sent algo.Time) {
	p := c.peers[i]
	in.Time, in.Now = p.clock.Receive(sent), c.Now
	for _, o := range p.process.Step(in, nil) {
		switch {
		case o.Kind == algo.Send:
			c.Sent++
			arrives := algo.Input{Kind: algo.Receive, Lock: o.Lock, From: p.name, Message: o.Message}
			c.After(c.Delay, func() { c.step(c.places[o.To], arrives, in.Time) })
		case o.Kind == algo.Connect && c.Setup > 0:
			c.link(i, c.places[o.To], c.Setup)
		case o.Kind == algo.Enter && c.Entered != nil:
			c.Entered(i, o)
		}
	}
	if wake := p.process.Wake(); wake < p.wake {
		p.wake = wake
		c.After(max(0, wake.Sub(c.Now)), func() {
			if p.wake == wake {
				p.wake = algo.Never
				c.Step(i, algo.Input{Kind: algo.Tick})
			}
		})
	}
}

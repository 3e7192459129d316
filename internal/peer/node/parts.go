package node

import (
	"fmt"
	"time"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/algo/membership"
	"github.com/conchlock/conch/internal/peer/node/agreement"
	"github.com/conchlock/conch/internal/peer/node/contacts"
	"github.com/conchlock/conch/internal/peer/node/lockview"
	"github.com/conchlock/conch/internal/peer/node/memostore"
	"github.com/conchlock/conch/internal/peer/node/part"
	"github.com/conchlock/conch/internal/trace"
)

// This file connects the node to its parts. Package part says how they share the node's mutex.

// openParts makes the parts of a node whose process is there already.
func (n *Node) openParts(setup algo.Setup) {
	t := turn{n}
	env := part.Env{Setup: setup, Leaser: n.leaser, Clock: n.cfg.Clock, Logger: n.cfg.Logger, Turn: t, Done: n.done}
	links := contacts.Config{Transport: n.cfg.Transport, Links: n.cfg.Links, Removed: n.cfg.History.Removed, ClockAhead: n.cfg.ClockAhead}
	store := memostore.Config{Disk: n.cfg.Memory, Volatile: n.cfg.Volatile, Doubt: n.cfg.Doubt, Algorithm: n.cfg.Algorithm, Gate: n.cfg.Gate}

	n.agreement = agreement.New(n.cfg.Agreement, env, t)
	n.peers = contacts.New(links, env, t, n.agreement)
	n.memos = memostore.New(store, env, t, n.agreement, n.peers)
	n.views = lockview.New(n.cfg.Gate, env, t, n.agreement, n.peers)

	n.Agreement = n.agreement.Public()
	n.Peers = n.peers.Public()
	n.Memos = n.memos.Public()
	n.Views = n.views.Public()
}

// turn is the node as its parts see it. It implements the interface Node of each part. All methods
// but Lock need the node's mutex.
type turn struct{ n *Node }

func (t turn) Lock()                             { t.n.mu.Lock() }
func (t turn) Unlock()                           { t.n.unlock() }
func (t turn) Now() algo.Instant                 { return t.n.now }
func (t turn) WallTime() time.Time               { return t.n.at }
func (t turn) ReadClock()                        { t.n.readClock() }
func (t turn) EndExpired()                       { t.n.endExpired() }
func (t turn) Arm()                              { t.n.arm() }
func (t turn) Closing() bool                     { return t.n.closing }
func (t turn) Err() error                        { return t.n.err() }
func (t turn) Fail(err error)                    { t.n.fail(err) }
func (t turn) Step(in algo.Input, e trace.Event) { t.n.step(in, e) }
func (t turn) Record(e trace.Event)              { t.n.record(e) }
func (t turn) NotifyViews()                      { t.n.views.Notify("") }

func (t turn) Down(name algo.PeerName) (string, bool) { return t.n.peers.Down(name) }

func (t turn) Send(to algo.PeerName, m algo.Message) {
	t.n.send(t.n.clock.Now(), &algo.Output{To: to, Message: m, Upkeep: true})
}

func (t turn) Announce(to algo.PeerName, p membership.Presence) bool {
	if t.n.ended {
		return false
	}

	moved := t.n.advance(new(algo.Input), 0)
	if moved {
		t.Send(to, p)
	}
	return moved
}

func (t turn) Agree(in membership.Input) {
	t.n.endExpired()
	t.n.agreeNow(in)
}

func (t turn) Adopt(before, now algo.Configuration) {
	t.n.peers.Adopt(before, now)

	why := fmt.Sprintf("adopts version %d of the configuration: the voters are %v, and the TTL is %s", now.Version, now.Voters(), time.Duration(now.TTL))
	t.n.step(algo.Input{Kind: algo.Adopt, Configuration: &now}, trace.Event{Kind: trace.Note, Reason: why})
	t.n.memos.WatchIfVoter()
}

// agree gives the agreement an input for which the Lamport clock has moved. No step is under way.
func (n *Node) agree(in membership.Input) {
	if !n.agreement.Follows() || n.ended {
		return
	}
	n.agreement.Step(in)
	n.peers.Notify()
	n.arm()
}

// agreeNow is agree for an input that has not moved the Lamport clock yet.
func (n *Node) agreeNow(in membership.Input) {
	moved := n.advance(new(algo.Input), 0)
	if moved {
		n.agree(in)
	}
}

// Membership is what a node knows of the configuration, and of where the peers stand.
type Membership struct {
	Configuration    algo.Configuration // in force here
	Managed          bool
	Open             bool                   // Peers that are no members come and go.
	Blank            bool                   // This peer is a voter that may lack memos.
	Failing          bool                   // This peer cannot store.
	Checked, Deleted bool                   // See membership.Presence.
	Peers            []contacts.MemberState // all that are known, members or not, and this one; sorted by name
}

// Membership returns what the parts know at one moment. Peers.Changed tells when that changes.
func (n *Node) Membership() Membership {
	n.mu.Lock()
	defer n.mu.Unlock()
	return Membership{
		Configuration: n.agreement.Configuration(),
		Managed:       n.cfg.Agreement.Managed,
		Open:          n.cfg.Setup.Open,
		Blank:         n.leaser != nil && n.leaser.Stock().Blank,
		Failing:       n.memos.Fault() != nil,
		Checked:       n.memos.Probes(),
		Deleted:       n.memos.RestartLosesState(),
		Peers:         n.peers.Members(),
	}
}

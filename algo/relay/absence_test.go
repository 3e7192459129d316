package relay_test

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/algo/relay"
)

// meetAgain has contact with the second incarnation of a peer.
func (a *alone) meetAgain(peer algo.PeerName) []algo.Message {
	return a.step(algo.Input{Kind: algo.Contact, From: peer, Incarnation: 2, KnewMe: true})
}

// withoutC returns the RELEASE of a sender that does not reach c.
func withoutC(term relay.Term) relay.Release {
	return relay.Release{Term: term, Number: 1, Unreached: []relay.Life{{Peer: "c", Incarnation: 1}}}
}

// A voter that has stopped learns after its restart what has ended meanwhile (rule 65).
func TestKeepsEndsForStoppedVoter(t *testing.T) {
	for _, c := range []struct {
		name, want     string
		before, during func(*alone)
	}{
		{
			name: "the end of an own term", want: "release",
			before: func(a *alone) { a.getToken(algo.Share{}) },
			during: func(a *alone) {
				a.step(algo.Input{Kind: algo.Release, Lock: "lock"})
				a.pass(ttl / 3)
				a.step(algo.Input{Kind: algo.Tick})
			},
		},
		{
			name: "the end of another peer's term", want: "release",
			before: func(*alone) {},
			during: func(a *alone) { a.receive("b", withoutC(first(1, "b"))) },
		},
		{
			name: "the end of a request", want: "cancel",
			before: func(a *alone) { a.step(algo.Input{Kind: algo.Acquire, Lock: "lock"}) },
			during: func(a *alone) { a.step(algo.Input{Kind: algo.Cancel, Lock: "lock"}) },
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			a := newAlone("a", "b", "c")
			c.before(a)
			a.receive("c", relay.Farewell{})
			c.during(a)

			if sent := a.step(algo.Input{Kind: algo.Contact, From: "c", Incarnation: 1}); has(sent, c.want) {
				t.Errorf("the incarnation that has stopped is sent %v", sent)
			}
			if sent := a.meetAgain("c"); !has(sent, c.want) {
				t.Errorf("the next incarnation is sent %v, want a %s", sent, c.want)
			}
			if sent := a.meetAgain("c"); has(sent, c.want) {
				t.Errorf("a further link carries %v", sent)
			}
		})
	}
}

// Nothing is kept for a term that the voter cannot know, or for longer than its votes last (rule 65).
func TestKeepsNothingOfNewLocks(t *testing.T) {
	a := newAlone("a", "b", "c")
	a.receive("c", relay.Farewell{})
	a.receive("b", withoutC(first(a.clock+1, "b")))
	before := a.process.AppendState(nil)
	for i := range 100 {
		m := withoutC(first(a.clock+1, "b"))
		a.step(algo.Input{Kind: algo.Receive, Lock: fmt.Sprint("new/", i), From: "b", Message: m})
	}
	if !bytes.Equal(before, a.process.AppendState(nil)) {
		t.Error("locks that were first used after the stop have left something behind")
	}

	a.receive("b", withoutC(first(1, "b")))
	a.pass(ttl)
	if sent := a.meetAgain("c"); has(sent, "release") {
		t.Errorf("after a TTL, the next incarnation is sent %v", sent)
	}
}

// A new link costs a few bundles, and no message for each long hold (rules 59 and 65).
func TestNewLinkSendsNoMessagePerHold(t *testing.T) {
	const holds = 2000
	peers := trio{"a": newAlone("a", "b", "c"), "b": newAlone("b", "a", "c"), "c": newAlone("c", "a", "b")}
	for i := range holds {
		peers.step("a", algo.Input{Kind: algo.Acquire, Lock: fmt.Sprint("lock", i)})
	}
	peers.pass(ttl / 2)
	peers.pass(ttl / 3)
	peers.pass(ttl / 3)

	for _, link := range [][2]algo.PeerName{{"a", "b"}, {"b", "a"}, {"b", "c"}} {
		from, to := peers[link[0]], link[1]
		from.step(algo.Input{Kind: algo.Down, From: to})
		sent := len(from.step(algo.Input{Kind: algo.Contact, From: to, Incarnation: 1, KnewMe: true}))
		sent += len(from.receive(to, relay.Farewell{}))
		sent += len(from.meetAgain(to))
		if sent > holds/10 {
			t.Errorf("%s sends %d messages over new links to %s, for %d holds", link[0], sent, to, holds)
		}
	}
}

// A reader of the stopped voter c moves to b, and needs the voter a. That has lent its vote to its own
// writer, which has the token and waits for the reader. Neither may wait for a renewal (rule 31).
func TestKeepsMovingSharerFromWaiting(t *testing.T) {
	a := newAlone("a", "b", "c")
	a.getToken(algo.Share{}, relay.Sharer{Number: 3, Peer: "c", Incarnation: 1, Share: reader(), Left: ttl})

	ticket := algo.Ticket{Term: first(1, "b"), Number: 3, Share: reader(), Key: 1, Move: 1}
	stay := relay.Stay{Term: ticket.Term, Number: 3, Share: reader(), Ticket: &ticket}
	if sent := a.receive("b", stay); has(sent, "stayed") {
		t.Fatalf("the vote has not named the reader, and the voter sends %v", sent)
	}
	if sent := a.receive("c", relay.Farewell{Doubt: 3}); !has(sent, "renew") || !has(sent, "stayed") {
		t.Errorf("after FAREWELL, it sends %v", sent)
	}
}

// A STAY that had to wait is judged when it is answered, and gets no answer if it is outdated (rule 31).
func TestKeepsNoOutdatedStay(t *testing.T) {
	ticket := algo.Ticket{Term: first(1, "b"), Number: 3, Share: reader(), Key: 1, Move: 1}
	for name, meanwhile := range map[string]func(*alone){
		"":                          func(*alone) {},
		"its carrier has restarted": func(a *alone) { a.meetAgain("b") },
		"it is old":                 func(a *alone) { a.pass(ttl / 5) },
		"its ticket is revoked":     func(a *alone) { a.receive("c", relay.Check{Ticket: ticket, Revoke: true, Forced: true}) },
	} {
		a := newAlone("a", "b", "c")
		a.receive("c", relay.Request{Stamp: first(5, "c")})
		a.receive("b", relay.Stay{Term: ticket.Term, Number: 3, Share: reader(), Ticket: &ticket})
		meanwhile(a)
		if sent := a.receive("c", relay.Cancel{Stamp: first(5, "c")}); has(sent, "stayed") != (name == "") {
			t.Errorf("%s: when the vote ends, the voter sends %v", name, sent)
		}
	}
}

// The RENEW of an earlier owner does not hide the guest that has the token now (rule 57).
func TestKeepsOwnerAfterLateRenew(t *testing.T) {
	a, term := newAloneAmong("a", true, "b", "c"), first(1, "b")
	for _, guest := range []algo.PeerName{"d", "e"} {
		a.step(algo.Input{Kind: algo.Contact, From: guest, Incarnation: 1})
	}
	a.receive("b", relay.Renew{Term: term, Number: 1})
	a.receive("e", relay.Took{Term: term, Number: 3})
	a.receive("d", relay.Renew{Term: term, Number: 3})

	if owner, _ := a.process.(algo.Leaser).Lent("lock"); owner != "e" {
		t.Errorf("the voter takes %s for the owner, want e", owner)
	}
}

// A term can end as soon as its token arrives, and the RELEASE can overtake what the winner has sent
// before. That must tie up no vote (rule 65).
func TestKeepsVoteFreeAfterRelease(t *testing.T) {
	term := first(1, "b")
	ends := map[string][]algo.Message{
		"a stop":   {relay.Farewell{}, relay.Release{Term: term, Number: 2, Served: relay.Served{term}}},
		"a ticket": {relay.Release{Term: term, Number: 2, Ticket: &algo.Ticket{Term: term, Number: 2, Key: 7}}},
	}
	earlier := relay.Release{Term: first(1, "a"), Number: 1, Ticket: &algo.Ticket{Term: first(1, "a"), Number: 1, Key: 6}}
	for cause, end := range ends {
		for _, late := range []algo.Message{relay.Renew{Term: term, Number: 1}, relay.Request{Stamp: term}} {
			a := newAlone("a", "b", "c")
			for _, m := range end {
				a.receive("c", m)
			}
			a.receive("b", earlier)
			a.receive("b", late)
			if sent := a.receive("b", relay.Request{Stamp: first(9, "b")}); len(sent) != 1 || sent[0].(relay.Vote).Term == term {
				t.Errorf("after %s and a late %s, the answer to a request is %v", cause, late.Kind(), sent)
			}

			a.pass(3 * ttl)
			a.step(algo.Input{Kind: algo.Tick})
			if wake := a.process.Wake(); wake != algo.Never {
				t.Errorf("after %s, the lock is still in memory", cause)
			}
		}
	}
}

// FAREWELL goes before the RELEASEs of a stop, so that no backlog delays the handshake (rule 54).
func TestKeepsFarewellFirst(t *testing.T) {
	a := newAlone("a", "b", "c")
	a.getToken(algo.Share{})
	a.step(algo.Input{Kind: algo.Release, Lock: "lock"})

	var kinds []string
	for _, m := range a.step(algo.Input{Kind: algo.Stop}) {
		kinds = append(kinds, m.Kind())
	}
	if got, want := strings.Join(kinds, " "), "farewell probe farewell probe release release"; got != want {
		t.Errorf("it sends %s, want %s", got, want)
	}
}

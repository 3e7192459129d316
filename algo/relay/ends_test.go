package relay_test

import (
	"bytes"
	"slices"
	"testing"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/algo/relay"
)

func reader() algo.Share { return algo.Share{Take: 1, Of: algo.Many} }

// has reports whether a message of that kind was sent.
func has(sent []algo.Message, kind string) bool {
	return slices.ContainsFunc(sent, func(m algo.Message) bool { return m.Kind() == kind })
}

// getToken lets the peer ask for a share, and get a token with number 10 from b.
func (a *alone) getToken(share algo.Share, inside ...relay.Sharer) []algo.Message {
	a.step(algo.Input{Kind: algo.Acquire, Lock: "lock", Share: share})
	return a.receive("b", relay.Token{Term: first(1, "b"), Number: 10, Ceiling: 1 << 20, Lease: relay.Lease{Asked: a.now, Length: ttl}, Inside: inside})
}

// A peer vouches for no sharer of another incarnation, and is not asked to (rule 33).
func TestIgnoresSharersOfOtherIncarnations(t *testing.T) {
	for _, incarnation := range []algo.Incarnation{1, 7} {
		present := incarnation == 1
		if sent := newAlone("a", "b", "c").receive("b", relay.Wait{Number: 5, Incarnation: incarnation}); has(sent, "left") != present {
			t.Errorf("incarnation 1 is asked about a sharer of %d, and answers %v", incarnation, sent)
		}
		sharer := relay.Sharer{Number: 5, Peer: "c", Incarnation: incarnation, Share: reader(), Left: ttl}
		if sent := newAlone("a", "b", "c").getToken(algo.Share{}, sharer); has(sent, "wait") != present {
			t.Errorf("c is at incarnation 1 and its sharer is of %d, and the owner sends %v", incarnation, sent)
		}
	}
}

// A voter's word that a hold is over rests on numbers, which a wrong wall clock can upset.
// So it ends the hold, but lets nobody in before the lease has ended (rule 12).
func TestIgnoresEarlyEndForOthers(t *testing.T) {
	a := newAlone("a", "b", "c")
	a.getToken(algo.Share{})
	if sent := a.receive("c", relay.Renewed{Term: first(1, "b")}); has(sent, "release") {
		t.Errorf("the holder may still be inside, and its peer sends %v", sent)
	}

	a = newAlone("a", "b", "c")
	a.getToken(reader())
	wait := relay.Wait{Number: 11, Incarnation: 1}
	if sent := slices.Concat(a.receive("b", wait), a.receive("c", relay.Stayed{Number: 11}), a.receive("b", wait)); has(sent, "left") {
		t.Errorf("the sharer may still be inside, and its peer sends %v", sent)
	}
}

// A late STAYS does not end a later request (rule 36).
func TestIgnoresLateStays(t *testing.T) {
	a := newAlone("a", "b", "c")
	a.step(algo.Input{Kind: algo.Acquire, Lock: "lock", Share: algo.Share{Take: 1, Of: 2}})
	if sent := a.receive("b", relay.Stays{Number: 5, Share: reader()}); has(sent, "cancel") {
		t.Errorf("the request was given up: %v", sent)
	}
}

// The allowances for clock rates do not add up over many handoffs (rule 34).
func TestIgnoresTimeBeyondALease(t *testing.T) {
	left := ttl
	for range 100 {
		a := newAlone("a", "b", "c")
		a.receive("c", relay.Request{Stamp: first(2, "c")})
		for _, m := range a.getToken(reader(), relay.Sharer{Number: 5, Peer: "b", Incarnation: 1, Share: reader(), Left: left}) {
			if m, ok := m.(relay.Token); ok {
				left = m.Inside[0].Left
			}
		}
	}
	if left <= ttl || left > ttl+ttl/100 {
		t.Errorf("after 100 handoffs a sharer has %d left, want a little more than %d", left, ttl)
	}
}

// The owner has heard that a sharer is out, but has no number to enter with. Asking for whom
// it waits must not strike that sharer out.
func TestQuestionsChangeNothing(t *testing.T) {
	a := newAlone("a", "b", "c")
	term, lease := first(1, "b"), relay.Lease{Asked: a.now, Length: ttl}
	a.step(algo.Input{Kind: algo.Acquire, Lock: "lock"})
	a.receive("b", relay.Token{Term: term, Number: 10, Ceiling: 10, Lease: lease, Inside: []relay.Sharer{{Number: 5, Peer: "b", Share: reader()}}})
	for _, voter := range []algo.PeerName{"b", "c"} {
		a.receive(voter, relay.Renewed{Term: term, Ceiling: 10, Lease: lease, Inside: []relay.Sharer{{Number: 5}}})
	}
	before := a.process.AppendState(nil)
	a.process.WaitsFor("lock")
	if !bytes.Equal(before, a.process.AppendState(nil)) {
		t.Error("WaitsFor has changed the state")
	}
}

// A vote keeps out unknown sharers of other terms only until it is renewed (rule 31).
func TestIgnoresUnknownSharerUntilRenewal(t *testing.T) {
	a, term := newAlone("a", "b", "c"), first(9, "b")
	stay := relay.Stay{Term: first(1, "c"), Number: 5, Share: reader()}
	a.receive("b", relay.Request{Stamp: term})
	before := has(a.receive("c", stay), "stayed")
	a.receive("b", relay.Renew{Term: term, Number: 10})
	if after := has(a.receive("c", stay), "stayed"); before || !after {
		t.Errorf("the sharer may stay before the renewal: %t, and after it: %t", before, after)
	}
}

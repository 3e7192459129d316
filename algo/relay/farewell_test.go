package relay_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/algo/relay"
)

// With one of three voters gone, a sharer needs both others to let it stay (rule 54).
func TestKeepsSharer(t *testing.T) {
	term := first(1, "b")
	inside := []relay.Sharer{{Number: 1, Peer: "c", Incarnation: 1, Share: reader(), Left: ttl / 2}}
	t.Run("a free voter hears of it", func(t *testing.T) {
		a := newAlone("a", "b", "c")
		a.receive("b", relay.Release{Term: term, Number: 2, Inside: inside})
		a.receive("c", relay.Request{Stamp: first(5, "c")})
		if sent := a.receive("c", relay.Stay{Term: term, Number: 1, Share: reader()}); !has(sent, "stayed") {
			t.Errorf("it answers STAY with %v", sent)
		}
	})
	t.Run("a winner renews at once", func(t *testing.T) {
		a := newAlone("a", "b", "c")
		a.step(algo.Input{Kind: algo.Down, From: "b"})
		request := a.step(algo.Input{Kind: algo.Acquire, Lock: "lock"})[0].(relay.Request)
		vote := relay.Vote{Term: request.Stamp, Ballot: 1, Offer: 3, Ceiling: 100, Lease: relay.Lease{Asked: a.now, Length: ttl}, Inside: inside}
		if sent := a.receive("c", vote); !has(sent, "renew") {
			t.Errorf("it sends %v", sent)
		}
	})
}

// lastProbe stops the peer, and returns the echo that ends its handshake.
func (a *alone) lastProbe() relay.Probe {
	sent := a.step(algo.Input{Kind: algo.Stop})
	echo := sent[1].(relay.Probe)
	echo.Echo = true
	return echo
}

// A peer that has stopped waits for each peer whose link is up, until that has answered (rule 54).
func TestKeepsWaitingForEchoes(t *testing.T) {
	a := newAlone("a", "b", "c", "d")
	awaits := func(when string, want ...algo.PeerName) {
		t.Helper()
		if got := a.process.(algo.Keeper).Awaits(); !slices.Equal(got, want) {
			t.Errorf("%s, it awaits %v, want %v", when, got, want)
		}
	}

	a.step(algo.Input{Kind: algo.Down, From: "d"})
	echo := a.lastProbe()
	awaits("after its stop", "b", "c")

	a.receive("b", relay.Probe{Round: 1, Echo: true})
	a.receive("b", relay.Farewell{})
	awaits("after the echo of an erasure, and b's own FAREWELL", "b", "c")

	a.receive("b", echo)
	a.step(algo.Input{Kind: algo.Down, From: "c"})
	awaits("after b's echo, with c down")

	sent := a.step(algo.Input{Kind: algo.Up, From: "d"})
	awaits("when d is up again", "d")
	if !has(sent, "farewell") {
		t.Errorf("over a link that comes up, it sends %v", sent)
	}
}

// FAREWELL counts for its whole incarnation, whatever becomes of the link (rule 54).
func TestKeepsTokenFromStoppedPeer(t *testing.T) {
	for _, news := range []algo.InputKind{algo.Up, algo.Contact} {
		a := newAlone("a", "b", "c")
		a.getToken(algo.Share{})
		a.receive("c", relay.Request{Stamp: first(5, "c")})
		a.receive("b", relay.Request{Stamp: first(6, "b"), Now: 66})
		a.receive("c", relay.Farewell{})
		a.step(algo.Input{Kind: news, From: "c", Incarnation: 1})

		sent := a.step(algo.Input{Kind: algo.Release, Lock: "lock"})
		if !has(sent, "token") || sent[0].(relay.Token).Lease.Asked != 66 {
			t.Errorf("after %v, the owner sends %v, want the token for b", news, sent)
		}
	}
}

// takeOver lets a reader of a lock move to this peer.
func (a *alone) takeOver(lock string, number algo.Token) {
	ticket := algo.Ticket{Term: first(1, "b"), Number: number, Share: reader(), Key: 1, Move: 1}
	a.step(algo.Input{Kind: algo.Resume, Lock: lock, Ticket: &ticket})
	a.step(algo.Input{Kind: algo.Receive, Lock: lock, From: "b", Message: relay.Checked{Ticket: ticket, Verdict: algo.Valid}})
	a.step(algo.Input{Kind: algo.Receive, Lock: lock, From: "c", Message: relay.Checked{Ticket: ticket, Verdict: algo.Valid}})
}

// FAREWELL vouches for every sharer that its sender has not let go, as far as its list has room (rule 54).
func TestKeepsSharersThatWereLetGo(t *testing.T) {
	const readers = 1100
	a := newAlone("a", "b", "c")
	for i := range algo.Token(readers) {
		a.takeOver(fmt.Sprint("lock", i), 2*(i+1))
	}
	m := a.step(algo.Input{Kind: algo.Stop})[0].(relay.Farewell)
	earlierRelease := relay.Farewell{Doubt: m.Doubt}

	for i := range algo.Token(readers) {
		lock, number := fmt.Sprint("lock", i), 2*(i+1)
		if m.Vouches(lock, number) || earlierRelease.Vouches(lock, number) {
			t.Fatalf("it vouches for reader %d of %s, which it has let go", number, lock)
		}

		listed := i >= readers-algo.Token(len(m.LetGo))
		if m.Vouches(lock, number-1) != listed || m.Vouches("another", number) != listed {
			t.Fatalf("beside reader %d of %s, it vouches for others: %t", number, lock, !listed)
		}
	}
	if len(m.LetGo) != 1000 {
		t.Errorf("it lists %d readers, want the highest 1000", len(m.LetGo))
	}
}

// A void ticket stands for a LEFT, unless the hold was ended by force and may still be inside (rule 57).
func TestKeepsRevokedSharerInside(t *testing.T) {
	ticket := algo.Ticket{Term: first(1, "b"), Number: 3, Share: reader(), Key: 1, Move: 1}
	gone := relay.Sharer{Number: 3, Peer: "c", Incarnation: 7, Share: reader(), Left: ttl}
	for _, forced := range []bool{false, true} {
		a := newAlone("a", "b", "c")
		a.receive("b", relay.Check{Ticket: ticket, Revoke: true, Forced: forced})

		sent := a.receive("b", relay.Call{Peer: gone.Peer, Wait: relay.Wait{Number: 3, Incarnation: 7}})
		if has(sent, "left") == forced {
			t.Errorf("forced: %t; the answer to a guest is %v", forced, sent)
		}

		a.getToken(algo.Share{}, gone)
		if waits := !a.process.(algo.Leaser).Asks("lock").IsZero(); waits != forced {
			t.Errorf("forced: %t; a writer at the voter itself waits: %t", forced, waits)
		}
	}
}

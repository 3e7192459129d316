package relay_test

import (
	"testing"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/algo/relay"
)

// A hold has moved from a to b, which has used higher numbers. RENEWs that a sent before it
// issued the ticket arrive late, and keep the vote alive for longer than the stub. The RELEASE
// from a frees the vote at once, but must not let the next term use the numbers of b (rule 45).
func TestIgnoresReleaseOfEarlierMove(t *testing.T) {
	t.Parallel()
	const used = 70_000
	term := first(1, "a")
	issued := algo.Ticket{Term: term, Number: 1, Key: 7}
	moved := issued
	moved.Move = 1

	c := newAlone("c", "a", "b")
	c.receive("b", relay.Renew{Term: term, Number: used, Ticket: &moved})
	for range 3 {
		c.pass(ttl * 3 / 4)
		c.receive("a", relay.Renew{Term: term, Number: 1})
	}
	c.receive("a", relay.Release{Term: term, Number: 1, Ticket: &issued})

	sent := c.receive("a", relay.Request{Stamp: first(9, "a")})
	if len(sent) != 1 {
		t.Fatalf("the answer to a request is %v, want a vote", sent)
	}
	if vote, ok := sent[0].(relay.Vote); !ok || vote.Offer <= used {
		t.Errorf("the answer to a request is %+v, want an offer above %d", sent[0], used)
	}
}

// A hold moves twice to the same peer. The first move renews while the second is checked, and
// the answer arrives after CHECKED. That voter has not recorded the second move (rule 43).
func TestIgnoresAnswerToEarlierMove(t *testing.T) {
	t.Parallel()
	ticket := algo.Ticket{Term: first(1, "b"), Number: 1, Share: algo.Share{Take: 1, Of: 2}, Key: 7, Move: 1}
	a := newAlone("a", "b", "c")
	resumes := func(asked algo.Instant) (resumed bool) {
		m := relay.Stayed{Number: 1, Lease: relay.Lease{Asked: asked, Length: ttl}}
		for _, o := range a.process.Step(algo.Input{Kind: algo.Receive, Lock: "lock", From: "b", Message: m, Time: a.clock, Now: a.now}, nil) {
			resumed = resumed || o.Kind == algo.Resumed
		}
		return resumed
	}
	a.step(algo.Input{Kind: algo.Resume, Lock: "lock", Ticket: new(ticket)})
	a.receive("b", relay.Checked{Ticket: ticket, Verdict: algo.Valid})

	ticket.Move++
	a.step(algo.Input{Kind: algo.Resume, Lock: "lock", Ticket: new(ticket)})
	a.pass(ttl / 5)
	a.step(algo.Input{Kind: algo.Tick})
	earlier := a.now
	a.pass(tick)
	a.receive("b", relay.Checked{Ticket: ticket, Verdict: algo.Valid})
	if resumes(earlier) {
		t.Fatal("the hold is resumed with the answer to an earlier move")
	}
	if !resumes(a.now) {
		t.Error("the hold is not resumed with the answer to its own STAY")
	}
}

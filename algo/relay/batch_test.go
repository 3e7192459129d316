package relay_test

import (
	"math"
	"slices"
	"testing"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/algo/relay"
	"github.com/conchlock/conch/internal/lab/sim"
	"github.com/conchlock/conch/internal/testkit/longtest"
)

// shortcuts counts the states of a run that follow a call in which sharers took no step of their own.
type shortcuts struct {
	all        int
	withTicket int
	repeated   int // More than one message of the call took no step.
}

// check is an algo.Invariant that also counts.
func (c *shortcuts) check(peers []algo.Seen, messages []algo.InFlight) error {
	for _, peer := range peers {
		p, running := peer.Process.(*relay.Process)
		if !running || len(p.Deferred()) == 0 {
			continue
		}

		c.all++
		if slices.ContainsFunc(p.Deferred(), func(m *relay.Member) bool { return m.Ticket != algo.Ticket{} }) {
			c.withTicket++
		}
		if len(p.Deferred()) > 1 {
			c.repeated++
		}
	}
	return relay.CheckTogether(peers, messages)
}

// TestBatches plays runs in which several sharers of one lock are in the same bundle, while holds
// move and all faults occur.
func TestBatches(t *testing.T) {
	for name, draw := range map[string]func(sim.Timed) sim.Timed{"moves": sim.Timed.Moving, "combined": sim.Timed.Combined} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var taken shortcuts
			for seed := range longtest.Rounds[uint64](12, 100, 400) {
				r := draw(sim.Timed{
					Algorithm: "relay", New: relay.Bundling{Members: 64}.New, Seed: seed, TTL: ttl, Invariant: taken.check,
					Leases: true, Open: true, Memos: true, Shares: true, Faults: sim.AllFaults,
				})
				r.Shares, r.Roomy, r.Locks, r.Length = true, true, 1, max(r.Length, 6*r.TTL)
				r.Load.Work = sim.Span{Least: r.TTL / 4, Most: 3 * r.TTL}
				if _, f := r.Run(); f != nil {
					t.Fatalf("seed %d: %v\n%s\n%s", seed, f, r.Plan(), f.Scenario())
				}
			}

			t.Logf("shortcuts: %+v", taken)
			if taken.withTicket == 0 || taken.repeated == 0 {
				t.Error("the runs must take the shortcut with a ticket, and several times in one call")
			}
		})
	}
}

// readerTicket returns the ticket of a reader that has moved once.
func readerTicket(number algo.Token) algo.Ticket {
	return algo.Ticket{Term: first(1, "b"), Number: number, Key: 9, Move: 1, Share: algo.Share{Take: 1, Of: algo.Many}}
}

// carry resumes readers of one lock, and fails unless each gets a lease.
func (a *alone) carry(t *testing.T, numbers ...algo.Token) {
	t.Helper()
	for _, number := range numbers {
		ticket := readerTicket(number)
		a.step(algo.Input{Kind: algo.Resume, Lock: "lock", Ticket: &ticket})
		a.receive("b", relay.Checked{Ticket: ticket, Verdict: algo.Valid})
		a.receive("c", relay.Checked{Ticket: ticket, Verdict: algo.Valid})

		stayed := relay.Stayed{Number: number, Lease: relay.Lease{Asked: a.now, Length: ttl}}
		out := a.outputs(algo.Input{Kind: algo.Receive, Lock: "lock", From: "b", Message: stayed})
		if !slices.ContainsFunc(out, func(o algo.Output) bool { return o.Kind == algo.Resumed && o.Token == number }) {
			t.Fatalf("reader %d is not resumed: %v", number, out)
		}
	}
}

// withReaders returns a peer that knows only one lock, and has just renewed that many readers of it
// singly. They have arrived in descending order.
func withReaders(t *testing.T, count int) *alone {
	t.Helper()
	a := newAlone("a", "b", "c")
	for i := range count {
		a.carry(t, algo.Token(count-i))
	}
	a.pass(ttl / 6)
	a.step(algo.Input{Kind: algo.Tick})
	return a
}

func TestReadersOfOneLockCostOneMessage(t *testing.T) {
	const readers = 16
	a, b := withReaders(t, readers), newAlone("b", "a", "c")
	for round := range 10 {
		a.pass(ttl / 6)
		b.pass(ttl / 6)
		sent := a.step(algo.Input{Kind: algo.Tick})
		if len(sent) != 2 || sent[0].Kind() != "renew-all" {
			t.Fatalf("round %d: the holder sends %v, want one message for each voter", round, sent)
		}

		answers := b.receive("a", sent[0])
		if len(answers) != 1 {
			t.Fatalf("round %d: the voter sends %v", round, answers)
		}
		if got := len(a.extended(answers[0])); got != readers {
			t.Fatalf("round %d has extended %d readers", round, got)
		}

		for _, peer := range []*alone{a, b} {
			if got := len(peer.process.(*relay.Process).Deferred()); got != readers-1 {
				t.Fatalf("round %d: %d readers took no step, want all but the first", round, got)
			}
		}
	}
}

func TestFewReadersRenewSingly(t *testing.T) {
	a := withReaders(t, 15)
	a.pass(ttl / 6)
	if sent := a.step(algo.Input{Kind: algo.Tick}); !has(sent, "stay") || has(sent, "renew-all") {
		t.Errorf("the holder sends %v", sent)
	}
}

// The step of the first reader ends the leases of all, so the answer revives none of the others.
func TestIgnoresLateAnswerForReaders(t *testing.T) {
	a, b := withReaders(t, 16), newAlone("b", "a", "c")
	answer := b.receive("a", a.round(t))[0]
	a.pass(ttl * 3 / 4)
	if got := a.extended(answer); len(got) > 0 {
		t.Errorf("%d readers were extended", len(got))
	}
}

// A ticket may be made up, so it can have any number.
func TestCarriesReadersOfAnyNumber(t *testing.T) {
	newAlone("a", "b", "c").carry(t, 5, math.MaxUint64, 1, math.MaxUint64-1, 7)
}

// Earlier releases stored their stubs in the order of arrival.
func TestIgnoresRevokedTicketsAfterRestart(t *testing.T) {
	b := &alone{now: algo.Instant(100 * ttl)}
	promise := algo.Promise{Lock: "lock"}
	for _, number := range []algo.Token{9, 3, 7, 1} {
		promise.Stubs = append(promise.Stubs, algo.Stub{Ticket: readerTicket(number), Void: true, Revoked: true, Until: b.now.Add(ttl)})
	}
	b.process = relay.New(algo.Setup{
		Self: "b", Incarnation: 2, Others: []algo.PeerName{"a"}, Voters: []algo.PeerName{"a", "b"},
		TTL: ttl, Now: b.now, Kept: true, Promises: []algo.Promise{promise},
	})
	b.step(algo.Input{Kind: algo.Contact, From: "a", Incarnation: 1})

	for _, stub := range promise.Stubs {
		ticket := stub.Ticket
		got := b.receive("a", relay.Stay{Term: ticket.Term, Number: ticket.Number, Share: ticket.Share, Ticket: &ticket})
		if want := (relay.Checked{Ticket: ticket, Verdict: algo.Revoked}); len(got) != 1 || got[0] != want {
			t.Errorf("the voter sends %v, want %v", got, want)
		}
	}
}

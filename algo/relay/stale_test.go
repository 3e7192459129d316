package relay_test

import (
	"slices"
	"testing"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/algo/relay"
)

// One voter may still support a hold that has expired. Its word counts only if the others
// agree, or do not answer (rule 43).
func TestIgnoresTicketOfAMinority(t *testing.T) {
	ticket := algo.Ticket{Term: first(1, "b"), Number: 1, Key: 7, Move: 1}
	for _, last := range []algo.Verdict{algo.Unknown, algo.Valid, algo.Unanswered} {
		a := newAlone("a", "b", "c")
		a.step(algo.Input{Kind: algo.Resume, Lock: "lock", Ticket: &ticket})
		sent := a.receive("c", relay.Checked{Ticket: ticket, Verdict: algo.Valid})
		if last != algo.Unanswered {
			sent = append(sent, a.receive("b", relay.Checked{Ticket: ticket, Verdict: last})...)
		}
		a.pass(ttl / 20)
		if sent = append(sent, a.step(algo.Input{Kind: algo.Tick})...); has(sent, "renew") != (last != algo.Unknown) {
			t.Errorf("the verdicts are unknown, valid and %v, and the peer sends %v", last, sent)
		}
	}
}

// A voter that has been inside since knows that the hold of a ticket is over.
func TestIgnoresTicketOfAnEarlierHolder(t *testing.T) {
	a := newAlone("a", "b", "c")
	a.getToken(algo.Share{})
	sent := a.receive("c", relay.Check{Ticket: algo.Ticket{Term: first(1, "c"), Number: 1, Key: 7, Move: 1}})
	if len(sent) != 1 || sent[0].(relay.Checked).Verdict != algo.Void {
		t.Errorf("the answer is %+v", sent)
	}
}

// A forced end at an earlier carrier reaches the present one before its next renewal (rule 45).
func TestForcedEndFollowsTheHold(t *testing.T) {
	a := newAlone("a", "b", "c")
	old := algo.Ticket{Term: first(1, "b"), Number: 1, Key: 7}
	moved := old
	moved.Move++
	a.receive("c", relay.Renew{Term: old.Term, Number: 1, Ticket: &moved})
	sent := a.receive("b", relay.Check{Ticket: old, Revoke: true, Forced: true})
	want := []algo.Message{relay.Checked{Ticket: moved, Verdict: algo.Revoked}, relay.Checked{Ticket: old, Verdict: algo.Revoked}}
	if !slices.Equal(sent, want) {
		t.Errorf("the voter sends %+v", sent)
	}
}

// A late input for a hold that has gone does not touch the present holder.
func TestIgnoresInputOfAnotherHold(t *testing.T) {
	for _, in := range []algo.Input{{Kind: algo.Release}, {Kind: algo.Downgrade, Share: reader()}, {Kind: algo.Write, Memo: &algo.Memo{}}} {
		a := newAlone("a", "b", "c")
		a.getToken(algo.Share{})
		a.receive("c", relay.Request{Stamp: first(99, "c")})
		in.Lock, in.Token = "lock", 3
		if sent := a.step(in); len(sent) > 0 {
			t.Errorf("hold 11 is inside, and the %v of hold 3 sends %v", in.Kind, sent)
		}
	}
}

// The block that a blank voter skips is on disk before the voter stops being blank (section 6).
func TestBlankVoterKeepsItsBlock(t *testing.T) {
	p := relay.New(algo.Setup{Self: "a", Incarnation: 1, Voters: []algo.PeerName{"a"}, Open: true, TTL: ttl, Floor: 1000, Blank: true})
	out := p.Step(algo.Input{Kind: algo.Tick, Time: 1, Now: p.Wake()}, nil)
	floor := slices.IndexFunc(out, func(o algo.Output) bool { return o.Kind == algo.Floor && o.Token > 1000+1<<16 })
	if store := slices.IndexFunc(out, func(o algo.Output) bool { return o.Kind == algo.Store }); floor < 0 || store < floor {
		t.Errorf("the outputs are %+v", out)
	}
}

// The last holder's RELEASE has not reached c, so c cannot support the next term. Its owner
// passes that RELEASE on, and no longer depends on the last holder's vote (rule 45).
func TestReleaseIsPassedOn(t *testing.T) {
	old := algo.Ticket{Term: first(1, "b"), Number: 1, Key: 7}
	for _, ticket := range []bool{false, true} {
		a, c := newAlone("a", "b", "c"), newAlone("c", "a", "b")
		c.receive("b", relay.Renew{Term: old.Term, Number: 1, Ticket: &old})
		a.receive("b", relay.Release{Term: old.Term, Number: 1, Ticket: &old})
		term := a.step(algo.Input{Kind: algo.Acquire, Lock: "lock"})[0].(relay.Request).Stamp
		lease := relay.Lease{Asked: a.now, Length: ttl}
		a.receive("b", relay.Vote{Term: term, Ballot: 1, Offer: 2, Ceiling: 1 << 20, Lease: lease})
		if ticket {
			a.step(algo.Input{Kind: algo.Issue, Lock: "lock", Token: 2, Ticket: &algo.Ticket{Key: 8}})
			a.receive("b", relay.Renewed{Term: term, Ceiling: 1 << 20, Lease: lease})
		}
		a.pass(ttl/2 + 1)
		var answers []algo.Message
		for _, m := range a.step(algo.Input{Kind: algo.Tick}) {
			answers = append(answers, c.receive("a", m)...)
		}
		if !has(answers, "renewed") {
			t.Errorf("with a ticket: %t; c answers %v", ticket, answers)
		}
	}
}

// A RELEASE that is passed on can overtake a RENEW from before the downgrade. The refusal of
// that RENEW does not concern the sharer.
func TestIgnoresRefusalFromBeforeDowngrade(t *testing.T) {
	a := newAlone("a", "b", "c")
	a.getToken(algo.Share{})
	whole := algo.Ticket{Term: first(1, "b"), Number: 11, Key: 8}
	a.step(algo.Input{Kind: algo.Issue, Lock: "lock", Token: 11, Ticket: &whole})
	a.step(algo.Input{Kind: algo.Downgrade, Lock: "lock", Token: 11, Share: reader()})
	a.receive("c", relay.Checked{Ticket: whole, Verdict: algo.Superseded})
	a.pass(ttl / 6)
	if sent := a.step(algo.Input{Kind: algo.Tick}); !has(sent, "stay") {
		t.Errorf("the hold is not renewed any more: %v", sent)
	}
}

// A voter that confirms a forced end never renews that hold again (rule 45).
func TestConfirmedEndBinds(t *testing.T) {
	ticket := algo.Ticket{Term: first(1, "b"), Number: 1, Key: 7}
	end := relay.Check{Ticket: ticket, Revoke: true, Forced: true}
	a := newAlone("a", "b", "c")
	a.step(algo.Input{Kind: algo.Stop})
	if sent := a.receive("b", end); has(sent, "checked") {
		t.Errorf("a voter that has saved its promises adds another: %v", sent)
	}

	a = newAlone("a", "b", "c")
	a.receive("c", relay.Request{Stamp: first(5, "c")})
	a.receive("b", relay.Renew{Term: ticket.Term, Number: 1, Ticket: &ticket})
	a.receive("b", end)
	if sent := a.receive("c", relay.Cancel{Stamp: first(5, "c")}); has(sent, "renewed") {
		t.Errorf("a renewal that had to wait is granted after the end: %v", sent)
	}
}

// b confirms a forced end, and c does so later. If b has crashed in between, a later carrier may
// have a lease from c that lasts until b votes again. So both have to answer once more (rule 45).
func TestIgnoresEndOfAScatteredMajority(t *testing.T) {
	a := newAlone("a", "b", "c", "d", "e")
	a.getToken(algo.Share{})
	ticket := algo.Ticket{Term: first(1, "b"), Number: 11, Key: 8}
	a.step(algo.Input{Kind: algo.Issue, Lock: "lock", Token: 11, Ticket: &ticket})
	a.step(algo.Input{Kind: algo.Revoke, Lock: "lock", Token: 11})
	for i, answer := range []struct {
		from             algo.PeerName
		again            bool
		asksAgain, voids bool
	}{
		{from: "b"},
		{from: "c", asksAgain: true},
		{from: "b"}, // It answers a repetition of the first question.
		{from: "c", again: true},
		{from: "d", again: true}, // It may have learned of the end only now.
		{from: "b", again: true, voids: true},
		{from: "b", again: true},
	} {
		a.clock += 10
		m := relay.Checked{Ticket: ticket, Verdict: algo.Revoked, Again: answer.again}
		out := a.process.Step(algo.Input{Kind: algo.Receive, Time: a.clock, Now: a.now, Lock: "lock", From: answer.from, Message: m}, nil)
		asked := slices.ContainsFunc(out, func(o algo.Output) bool {
			return o.Message == relay.Check{Ticket: ticket, Revoke: true, Forced: true, Again: true}
		})
		voids := slices.ContainsFunc(out, func(o algo.Output) bool { return o.Kind == algo.Voided })
		if asked != answer.asksAgain || voids != answer.voids {
			t.Errorf("answer %d, %+v: asks again %t, confirms the end %t", i+1, answer, asked, voids)
		}
	}
}

// A RELEASE is passed on once, and only while a vote can be tied up. Otherwise voters that take
// turns with the token would send it to each other for ever (rule 45).
func TestReleaseIsPassedOnOnce(t *testing.T) {
	old := algo.Ticket{Term: first(1, "c"), Number: 1, Key: 7}
	release := relay.Release{Term: old.Term, Number: 1, Ticket: &old}
	passesOn := func(a *alone) bool {
		a.pass(ttl / 5)
		return has(a.step(algo.Input{Kind: algo.Tick}), "release")
	}
	for _, age := range []algo.Duration{0, ttl} {
		a := newAlone("a", "b", "c")
		a.receive("c", release)
		a.pass(age)
		a.getToken(algo.Share{})
		if a.pass(ttl / 3); passesOn(a) != (age == 0) {
			t.Errorf("a RELEASE of age %v is passed on: %t", age, age != 0)
		}
		if a.receive("b", release); passesOn(a) {
			t.Errorf("a copy of a RELEASE of age %v is passed on", age)
		}
	}
}

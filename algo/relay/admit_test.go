package relay_test

import (
	"testing"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/algo/relay"
)

// A peer enters with the number of an ADMIT only if nothing has overtaken that message (rule 56).
func TestIgnoresLateAdmit(t *testing.T) {
	term := first(1, "b")
	for name, meanwhile := range map[string]func(a *alone){
		"":                       func(*alone) {},
		"it has answered a WAIT": func(a *alone) { a.receive("c", relay.Wait{Number: 7, Incarnation: 1}) },
		"it has had the token": func(a *alone) {
			other := relay.Sharer{Number: 8, Peer: "c", Incarnation: 1, Share: algo.Share{Take: 1, Of: 2}, Left: ttl}
			a.receive("c", relay.Token{Term: term, Number: 8, Ceiling: 100, Lease: relay.Lease{Asked: a.now, Length: ttl}, Inside: []relay.Sharer{other}})
			a.receive("c", relay.Renewed{Term: term})
		},
		"it has let a later sharer go": func(a *alone) {
			ticket := algo.Ticket{Term: term, Number: 8, Share: reader(), Key: 1, Move: 1}
			a.step(algo.Input{Kind: algo.Resume, Lock: "lock", Ticket: &ticket})
			a.receive("b", relay.Checked{Ticket: ticket, Verdict: algo.Valid})
			a.receive("c", relay.Checked{Ticket: ticket, Verdict: algo.Valid})
			a.receive("c", relay.Checked{Ticket: ticket, Verdict: algo.Superseded})
		},
		"it has asked anew": func(a *alone) {
			a.step(algo.Input{Kind: algo.Cancel, Lock: "lock"})
			a.step(algo.Input{Kind: algo.Acquire, Lock: "lock", Share: reader()})
		},
		"its callers have changed":   func(a *alone) { a.step(algo.Input{Kind: algo.Disband, Lock: "lock"}) },
		"its numbers were raised":    func(a *alone) { a.step(algo.Input{Kind: algo.Raise, Token: 7}) },
		"most of the lease has gone": func(a *alone) { a.pass(ttl * 4 / 5) },
	} {
		a := newAlone("a", "b", "c")
		request := a.step(algo.Input{Kind: algo.Acquire, Lock: "lock", Share: reader()})[0].(relay.Request)
		meanwhile(a)
		sent := a.receive("b", relay.Admit{
			Stamp: request.Stamp, Term: term, Number: 7, Callers: 1, Lowest: 7, Lease: relay.Lease{Asked: request.Now, Length: ttl},
		})
		if declines := name != ""; has(sent, "left") != declines || (len(a.process.WaitsFor("lock")) > 0) != declines {
			t.Errorf("%q: it sends %v, and waits for %v", name, sent, a.process.WaitsFor("lock"))
		}
	}
}

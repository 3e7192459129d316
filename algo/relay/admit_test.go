package relay_test

import (
	"slices"
	"testing"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/algo/relay"
)

// ask opens a request for a reader, behind which so many others wait, and returns its REQUEST.
func (a *alone) ask(others uint32) relay.Request {
	return a.step(algo.Input{Kind: algo.Acquire, Lock: "lock", Share: reader(), Others: others})[0].(relay.Request)
}

// admission returns an ADMIT for all callers of a request, with the numbers from 7 on.
func admission(r relay.Request) relay.Admit {
	return relay.Admit{Stamp: r.Stamp, Term: first(1, "b"), Number: 7, Callers: r.Callers, Lowest: 7, Lease: relay.Lease{Asked: r.Now, Length: ttl}}
}

// only returns the messages of one type.
func only[M algo.Message](sent []algo.Message) (list []M) {
	for _, m := range sent {
		if m, ok := m.(M); ok {
			list = append(list, m)
		}
	}
	return list
}

// A peer enters with the number of an ADMIT only if nothing has overtaken that message (rules 62
// and 63).
func TestIgnoresLateAdmit(t *testing.T) {
	term := first(1, "b")
	for name, meanwhile := range map[string]func(a *alone){
		"":                       func(*alone) {},
		"it has answered a WAIT": func(a *alone) { a.receive("c", relay.Wait{Number: 7, Incarnation: 1}) },
		"it has declined that number": func(a *alone) {
			a.receive("c", admission(relay.Request{Stamp: first(1, "a"), Callers: 1}))
		},
		"it has said FAREWELL": func(a *alone) { a.step(algo.Input{Kind: algo.Stop}) },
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
			a.ask(0)
		},
		"its callers have changed":   func(a *alone) { a.step(algo.Input{Kind: algo.Disband, Lock: "lock"}) },
		"its numbers were raised":    func(a *alone) { a.step(algo.Input{Kind: algo.Raise, Token: 7}) },
		"most of the lease has gone": func(a *alone) { a.pass(ttl * 4 / 5) },
	} {
		a := newAlone("a", "b", "c")
		request := a.ask(0)
		meanwhile(a)
		sent := a.receive("b", admission(request))
		if declines := name != ""; has(sent, "left") != declines || a.process.(*relay.Process).Asks("lock").IsZero() == declines {
			t.Errorf("%q: it sends %v", name, sent)
		}
	}
}

// A request whose ADMIT is declined keeps its place, and says that it needs the token (rule 62).
func TestIgnoresAdmitAndAsksForToken(t *testing.T) {
	a := newAlone("a", "b", "c")
	request := a.ask(0)
	a.step(algo.Input{Kind: algo.Raise, Token: 7})
	again := only[relay.Request](a.receive("b", admission(request)))
	if len(again) != 2 || again[0].Stamp != request.Stamp || again[0].Callers != 0 {
		t.Errorf("it asks again with %v", again)
	}
}

// Only the callers that the request has counted enter, and the other numbers are given back (rule 62).
func TestIgnoresCallersThatAdmitIsNotFor(t *testing.T) {
	for name, x := range map[string]struct {
		others uint32
		joined []algo.Share
		unused []relay.Left
	}{
		"all have joined":      {2, []algo.Share{reader(), reader()}, nil},
		"one came later":       {0, []algo.Share{reader(), reader()}, []relay.Left{{Number: 8}, {Number: 9}}},
		"one has not joined":   {2, []algo.Share{reader()}, []relay.Left{{Number: 9}}},
		"one wants more parts": {2, []algo.Share{{Take: 2, Of: reader().Of}, reader()}, []relay.Left{{Number: 8}, {Number: 9}}},
	} {
		a := newAlone("a", "b", "c")
		m := admission(a.ask(x.others))
		for _, share := range x.joined {
			a.step(algo.Input{Kind: algo.Join, Lock: "lock", Share: share})
		}
		m.Callers = 3
		if unused := only[relay.Left](a.receive("b", m)); !slices.Equal(unused, x.unused) {
			t.Errorf("%s: it gives back %v, want %v", name, unused, x.unused)
		}
	}
}

// An owner admits only those that have asked for it. It also
// needs confirmed numbers, time, room and the memo (rule 61).
func TestIgnoresRequestsThatCannotBeAdmitted(t *testing.T) {
	for name, change := range map[string]func(*relay.Token, *relay.Request){
		"":                      func(*relay.Token, *relay.Request) {},
		"it needs the token":    func(_ *relay.Token, r *relay.Request) { r.Callers = 0 },
		"too many callers":      func(_ *relay.Token, r *relay.Request) { r.Callers = 5 },
		"unconfirmed numbers":   func(k *relay.Token, r *relay.Request) { k.Ceiling, r.Callers = k.Number+2, 2 },
		"less than half a TTL":  func(k *relay.Token, _ *relay.Request) { k.Lease.Length = ttl / 3 },
		"an unconfirmed memo":   func(k *relay.Token, _ *relay.Request) { k.Memo = &relay.Recall{Kind: relay.Unknown} },
		"the whole lock wanted": func(_ *relay.Token, r *relay.Request) { r.Share = algo.Share{} },
	} {
		a, quarter := newAlone("a", "b", "c"), algo.Share{Take: 1, Of: 4}
		token := relay.Token{Term: first(1, "b"), Number: 8, Ceiling: 100_000, Lease: relay.Lease{Asked: a.now, Length: ttl}}
		request := relay.Request{Stamp: first(100, "b"), Share: quarter, Callers: 1}
		change(&token, &request)
		a.step(algo.Input{Kind: algo.Acquire, Lock: "lock"})
		a.receive("b", token)
		a.receive("b", request)
		a.receive("c", relay.Request{Stamp: first(101, "c"), Share: quarter, Callers: 1})
		sent := a.step(algo.Input{Kind: algo.Release, Lock: "lock"})
		if want := map[bool]int{true: 2}[name == ""]; len(only[relay.Admit](sent)) != want {
			t.Errorf("%q: it sends %v", name, sent)
		}
	}
}

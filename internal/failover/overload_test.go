package failover

import (
	"slices"
	"testing"
	"time"
)

// refuseAll lets peers open sessions and refuse a request every second. It returns the addresses that
// are dialed after the first one.
func refuseAll(d Time, addrs ...string) (dialed []string) {
	m, now, current := New(), Time(0), 0
	var step func(Event)
	step = func(e Event) {
		actions, _ := m.Step(now, e)
		for _, a := range actions {
			if a.Kind == Dial {
				dialed = append(dialed, a.Addr)
			}
			switch {
			case a.Kind == Resolve:
				step(Event{Kind: Addresses, Addrs: addrs})
			case a.Kind == Adopt:
				current = a.Session
			case a.Kind == Dial && a.Session == 0:
				step(Event{Kind: Opened, Call: a.Call, TTL: 3 * defaultTerm, Term: defaultTerm, Serves: true})
			case a.Kind == Dial || a.Kind == KeepAlive:
				step(Event{Kind: Answered, Call: a.Call, Term: defaultTerm, Serves: true})
			}
		}
	}
	for step(Event{Kind: Want}); now < d; now += time.Second {
		step(Event{Kind: Overloaded, Session: current})
	}
	return dialed[1:]
}

func TestOverloadedPeersAreSpared(t *testing.T) {
	for _, c := range []struct{ addrs, want []string }{
		{[]string{"a", "b", "c"}, []string{"b", "c", "a", "b", "c"}},
		{[]string{"balancer"}, []string{"balancer"}},
		{[]string{"unix:a"}, nil},
	} {
		if got := refuseAll(spareTime*3/2, c.addrs...); !slices.Equal(got, c.want) {
			t.Errorf("a client of %q dials %q, want %q", c.addrs, got, c.want)
		}
	}
}

func TestGrantEndsLeaving(t *testing.T) {
	p := searchAmong("a", "b")
	p.step(Event{Kind: Opened, Call: 1, TTL: 3 * defaultTerm, Term: defaultTerm, Serves: true, Moves: true})
	p.step(Event{Kind: Overloaded, Session: 1})
	actions, _ := p.machine.Step(0, Event{Kind: Granted, Hold: 1, Until: defaultTerm})
	if !slices.Equal(actions, []Action{{Kind: Abort, Call: 2}}) {
		t.Errorf("got %+v, want the end of the attempt", actions)
	}
}

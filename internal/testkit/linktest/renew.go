package linktest

import (
	"strings"
	"testing"

	"github.com/conchlock/conch/algo"
)

// renewed replaces streams while packets are under way: nobody notices.
func renewed(t *testing.T, n Network) {
	a, b := pairOf(t, n, patient(n, Config("a", 1)), patient(n, Config("b", 1)))
	before := map[*Handler]int{a: len(a.Peer("b").Reasons), b: len(b.Peer("a").Reasons)}
	a.transport.Renew("nobody")
	for i := range 30 {
		a.Send("b", 100)
		b.Send("a", 70)
		if i%3 != 0 {
			a.transport.Renew("b")
		}
		if i%3 != 1 {
			b.transport.Renew("a")
		}
		if i%2 == 0 {
			exchange(a, b)
		}
	}
	exchange(a, b)
	b.WantAll("a", 1, a.Sent())
	a.WantAll("b", 1, b.Sent())
	for h, p := range map[*Handler]Peer{a: a.Peer("b"), b: b.Peer("a")} {
		if len(p.Contacts) != 1 || p.Ups != 1 || len(p.Reasons) > before[h] || len(p.Dropped) > 0 {
			t.Errorf("contacts %v, up %d times, down because %q, dropped %v; want one contact, and nothing else", p.Contacts, p.Ups, p.Reasons, p.Dropped)
		}
	}
}

// renewedInVain takes the way away when a stream is to be replaced: both sides learn that they
// are cut off, and meet again when the way is there.
func renewedInVain(t *testing.T, n Network) {
	a, b := pairOf(t, n, brief(Config("a", 1)), brief(Config("b", 1)))
	n.Stall("a", "b")
	a.transport.Renew("b")
	for h, other := range map[*Handler]algo.PeerName{a: "b", b: "a"} {
		h.Wait(other, "is down", func(p *Peer) bool { return !p.Up && !strings.Contains(p.Reason, "renewed") })
	}
	n.Cut("a", "b")
	n.Heal("a", "b")
	up(a, b)
	exchange(a, b)
	if p := b.Peer("a"); len(p.Contacts) != 1 {
		t.Errorf("b has contacts %v, want one", p.Contacts)
	}
}

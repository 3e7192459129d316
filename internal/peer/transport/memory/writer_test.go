package memory_test

import (
	"testing"
	"testing/synctest"

	"github.com/conchlock/conch/internal/testkit/linktest"
)

// What is queued while the writer sends leaves right after it.
func TestQueuedMeanwhile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNetwork(t, 1)
		a, b := linktest.NewHandler(t, "a"), linktest.NewHandler(t, "b")
		const more = 50
		sent := 0
		a.OnSend = func() {
			if sent++; sent <= more {
				a.Send("b", 1)
			}
		}
		linktest.StartWith(t, n, linktest.Config("a", 1), false, a)
		linktest.StartWith(t, n, linktest.Config("b", 1), false, b)
		a.WaitUp("b")
		b.WaitUp("a")
		synctest.Wait()
		within(t, 0, "all packets had come", func() {
			a.Send("b", 1)
			b.WaitReceived("a", more+1)
		})
	})
}

// Whoever sends to a peer that reads nothing does not wait for it.
func TestStalled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNetwork(t, 1)
		a, b, _ := pair(t, n)
		n.Stall("a", "b")
		within(t, 0, "everything was queued", func() {
			for range 5000 {
				a.Send("b", 1)
			}
		})
		n.Heal("a", "b")
		b.WaitReceived("a", 5000)
	})
}

// What was not urgent leaves before its peer does.
func TestLateLeaves(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNetwork(t, 1)
		a, b, stop := pair(t, n)
		late := linktest.Packet(1)
		late.Late = true
		a.Peer("b").Link.Send(late)
		stop()
		b.WaitReceived("a", 1)
		if p := b.Peer("a"); len(p.Contacts) != 1 {
			t.Errorf("it took %d links", len(p.Contacts))
		}
	})
}

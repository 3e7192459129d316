package memory_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/peer/transport/memory"
	"github.com/conchlock/conch/internal/testkit/linktest"
)

const (
	ttl     = 5 * time.Second // of linktest.Config
	silence = 3 * ttl / 8

	// With slowUplink, in bytes a second, a frame of largeFrame packets takes about 8 s. So does a page of
	// 1 MiB at 1 Mbit/s.
	slowUplink = 12_500
	largeFrame = 3500
)

// slowPair connects a and b, and gives a the slow uplink.
func slowPair(t *testing.T) (n *network, a, b *linktest.Handler) {
	n = newNetwork(t, 1)
	a, b, _ = pair(t, n)
	n.SetUplink("a", slowUplink)
	return n, a, b
}

// lagAt returns the lag of a link, as one of its ends knows it.
func lagAt(h *linktest.Handler, other algo.PeerName) time.Duration {
	return h.Transport().(*memory.Transport).Route(other).Lag
}

// expectNoLag lets time pass, and checks meanwhile that neither end reports a lag.
func expectNoLag(t *testing.T, a, b *linktest.Handler, d time.Duration) {
	t.Helper()
	for range d / (ttl / 8) {
		<-time.After(ttl / 8)
		if atA, atB := lagAt(a, "b"), lagAt(b, "a"); atA > 0 || atB > 0 {
			t.Fatalf("a reports a lag of %s, and b one of %s", atA, atB)
		}
	}
}

func TestLargeFrameIsNoSilenceAndNoLag(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, a, b := slowPair(t)
		a.Send("b", largeFrame)

		expectNoLag(t, a, b, ttl)
		if len(b.Peer("a").Received) == largeFrame {
			t.Fatal("the frame is too small for this test")
		}
		expectNoLag(t, a, b, 3*ttl)
		b.WantAll("a", 1, largeFrame)
		if ups := b.Peer("a").Ups; ups != 1 {
			t.Errorf("the link has come up %d times", ups)
		}
	})
}

func TestSilenceInTheMiddleOfAFrame(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, a, b := slowPair(t)
		a.Send("b", largeFrame)
		<-time.After(ttl)

		n.Stall("a", "b")
		began := time.Now()
		b.WaitDown("a", "nothing was heard")
		if took := time.Since(began); took > silence {
			t.Errorf("b has noticed the silence after %s", took)
		}
		n.Heal("a", "b")
	})
}

func TestBothEndsKnowOfALag(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, a, b := slowPair(t)
		a.Send("b", 10*largeFrame)
		<-time.After(3 * ttl)
		if atA, atB := lagAt(a, "b"), lagAt(b, "a"); min(atA, atB) < 2*ttl || max(atA, atB) > 3*ttl {
			t.Errorf("after %s, a reports a lag of %s, and b one of %s", 3*ttl, atA, atB)
		}

		n.SetUplink("a", 0)
		<-time.After(ttl)
		expectNoLag(t, a, b, ttl)
	})
}

func TestOutageLeavesNoLag(t *testing.T) {
	for _, outage := range []time.Duration{ttl / 4, ttl, 20 * ttl} {
		synctest.Test(t, func(t *testing.T) {
			n, a, b := slowPair(t)
			n.Stall("a", "b")
			a.Send("b", 10)
			expectNoLag(t, a, b, outage)

			n.Heal("a", "b")
			expectNoLag(t, a, b, 3*ttl)
			b.WantAll("a", 1, 10)
		})
	}
}

// Other traffic fills a router's queue, and the link carries only beats.
func TestIdleLinkLags(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, a, b := slowPair(t)
		for delay := ttl / 50; delay <= ttl/2; delay += ttl / 50 {
			n.SetDelay(delay, delay)
			<-time.After(time.Second)
		}
		<-time.After(3 * ttl)
		if atA, atB := lagAt(a, "b"), lagAt(b, "a"); min(atA, atB) <= ttl*3/4 || max(atA, atB) > ttl*5/4 {
			t.Errorf("with a round trip of %s, a reports a lag of %s, and b one of %s", ttl, atA, atB)
		}

		n.SetDelay(0, 0)
		<-time.After(2 * ttl)
		expectNoLag(t, a, b, ttl)
	})
}

package client_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/client"
	"github.com/conchlock/conch/client/internal/line"
	"github.com/conchlock/conch/conchtest"
	"github.com/conchlock/conch/internal/testkit/longtest"
	"github.com/conchlock/conch/view"
)

// inCrowded runs a test with a crowded client of peer a. The function relieve ends the crowd.
func inCrowded(t *testing.T, test func(t *testing.T, cluster *conchtest.Cluster, c *client.Client, relieve func())) {
	synctest.Test(t, func(t *testing.T) {
		cluster := conchtest.NewInvited(t, 3)
		check(cluster.Peer("a").Mutex("first use").Do(t.Context(), nothing, conch.WithLease(time.Minute)))
		c := cluster.Client("a")
		must(cluster.Peer("b").Mutex("crowded").Lock(t.Context()))
		ctx, cancel := context.WithCancel(t.Context())
		wait := callers(line.Crowd+8, func(int) error { return failsWith(context.Canceled, c.Mutex("crowded").Do(ctx, nothing)) })
		relieve := func() {
			cancel()
			check(wait())
		}
		defer relieve()
		test(t, cluster, c, relieve)
	})
}

// Readers enter in groups between two writers, and not one by one.
func TestReadersBesideCrowd(t *testing.T) {
	inCrowded(t, func(t *testing.T, cluster *conchtest.Cluster, c *client.Client, _ func()) {
		ctx, stop := context.WithCancel(t.Context())
		defer stop()
		write := func(context.Context, conch.Token) error {
			<-time.After(100 * time.Millisecond)
			return nil
		}
		writers := callers(2, func(i int) error {
			for ctx.Err() == nil {
				_ = cluster.Peers()[1+i].Mutex("config").Do(ctx, write) // It fails only when the test ends.
			}
			return nil
		})

		reader := c.RWMutex("config").RLocker().With(conch.WithWait(time.Second))
		check(callers(200, func(int) error { return reader.Do(t.Context(), nothing) })())
		stop()
		check(writers())
	})
}

// The steps that wait learn together that their reservation has ended.
func TestStepsBesideCrowd(t *testing.T) {
	inCrowded(t, func(t *testing.T, cluster *conchtest.Cluster, c *client.Client, _ func()) {
		owner, step := c.Mutex("x").Reservation("owner"), c.Mutex("x").With(conch.WithOwner("owner"))
		check(owner.Acquire(t.Context(), time.Hour))
		running := must(step.Lock(t.Context()))
		must(owner.Release(t.Context()))

		began := time.Now()
		check(callers(300, func(int) error { return failsWith(conch.ErrNotReserved, step.Do(t.Context(), nothing)) })())
		if took := time.Since(began); took > 5*time.Second {
			t.Errorf("the last step has failed after %s", took)
		}
		check(running.Unlock())
	})
}

// Once the crowd has gone, a caller with a long lease keeps nobody in the client.
func TestLineEndsWithCrowd(t *testing.T) {
	inCrowded(t, func(t *testing.T, cluster *conchtest.Cluster, c *client.Client, relieve func()) {
		first := must(cluster.Peer("b").Mutex("x").Lock(t.Context()))
		leases := callers(2, func(int) error { return c.Mutex("x").Do(t.Context(), nothing, conch.WithLease(time.Minute)) })
		relieve()
		plain := callers(20, func(int) error { return c.Mutex("x").Do(t.Context(), nothing) })

		<-time.After(time.Second)
		if n := waitersAt(t, cluster.Peer("a"), "x"); n != 22 {
			t.Errorf("the peer knows %d of 22 waiters", n)
		}
		check(first.Unlock())
		check(errors.Join(leases(), plain()))
	})
}

// A caller that has given up does not keep its line waiting while its last report blocks.
func TestBlockedProgressInLine(t *testing.T) {
	inCrowded(t, func(t *testing.T, cluster *conchtest.Cluster, c *client.Client, _ func()) {
		x := c.Mutex("x")
		first := must(cluster.Peer("b").Mutex("x").Lock(t.Context()))
		ahead := callers(1, func(int) error { return x.Do(t.Context(), nothing) })
		unblock := make(chan struct{})
		blocked := callers(1, func(int) error {
			stuck := conch.WithProgress(func(int, view.Lock) { <-unblock })
			return failsWith(conch.ErrNotAcquired, x.Do(t.Context(), nothing, stuck, conch.WithWait(time.Second)))
		})
		behind := waiter(t, x)

		<-time.After(2 * time.Second)
		check(first.Unlock())
		select {
		case <-behind:
		case <-time.After(time.Second):
			t.Error("the lock is free, and a caller waits for it")
		}
		close(unblock)
		check(errors.Join(ahead(), blocked()))
	})
}

// The limit of a session counts the holds that have yet to move there. Otherwise each failover could add
// holds, until the next session had no room for them.
func TestLimitCountsHoldsThatMove(t *testing.T) {
	longtest.Skip(t)
	synctest.Test(t, func(t *testing.T) {
		const held, wanted = line.Places - 24, 300
		cluster := conchtest.New(t, 3)
		c := cluster.Client("a,b")
		holds := make([]*conch.Hold, held)
		for i := range holds {
			holds[i] = must(c.Mutex(fmt.Sprint("own", i)).Lock(t.Context()))
		}
		<-time.After(time.Second)

		cluster.CutClient(c)
		cluster.Crash("a")
		var granted atomic.Int64
		wait := callers(wanted, func(i int) error {
			if _, err := c.Mutex(fmt.Sprint("new", i)).Lock(t.Context()); err != nil {
				return failsWith(client.ErrTooMany, err)
			}
			granted.Add(1)
			return nil
		})
		cluster.HealClient(c)
		check(wait())
		if n := held + granted.Load(); n > line.Places {
			t.Errorf("the client has %d holds", n)
		}

		<-time.After(ttl)
		for _, hold := range holds {
			check(context.Cause(hold.Context()))
		}
	})
}

// A request that was granted takes only one place, although its call may still wait for a ticket or for
// the end of a report.
func TestLimitCountsGrantOnce(t *testing.T) {
	inNetwork(t, "failover", func(t *testing.T, n *network) {
		const granted = 10
		lock := func(i int) string { return fmt.Sprint("busy", i) }
		rivals := make([]*conch.Hold, granted)
		for i := range rivals {
			rivals[i] = must(n.Peer("b").Mutex(lock(i)).Lock(t.Context()))
		}
		c := n.client("a,b", client.Config{})
		for i := range line.Places - granted - 1 {
			must(c.Mutex(fmt.Sprint("left behind", i)).Lock(t.Context()))
		}
		n.Crash("a")

		unblock := make(chan struct{})
		stuck := conch.WithProgress(func(int, view.Lock) { <-unblock })
		wait := callers(granted, func(i int) error { return c.Mutex(lock(i)).Do(t.Context(), nothing, stuck) })
		<-time.After(time.Second)
		for _, hold := range rivals {
			check(hold.Unlock())
		}
		<-time.After(time.Second / 10)

		if err := c.Mutex("free").Do(t.Context(), nothing); err != nil {
			t.Error(err)
		}
		close(unblock)
		check(wait())
	})
}

// When a peer refuses the client for good, its callers in line all fail after one search.
func TestRefusalEndsLine(t *testing.T) {
	inNetwork(t, "another cluster", func(t *testing.T, n *network) {
		other := conchtest.New(t, 3, func(c *conch.Config) { c.Cluster = "staging" })
		ours, theirs := n.on.Dial, client.EnvOf(other.Client("a")).Dial
		n.on.Dial = func(ctx context.Context, network, path string) (net.Conn, error) {
			if path == "conchtest/z" {
				return theirs(ctx, network, "conchtest/b")
			}
			return ours(ctx, network, path)
		}
		other.Stop("b")
		must(n.Peer("b").Mutex("x").Lock(t.Context()))
		x := n.client("a,z", client.Config{}).Mutex("x")
		wait := callers(tooMany, func(int) error { return failsWith(client.ErrOtherCluster, x.Do(t.Context(), nothing)) })
		<-time.After(time.Second)

		other.Restart("b")
		n.Crash("a")
		began := time.Now()
		check(wait())
		if took := time.Since(began); took > ttl {
			t.Errorf("the last caller has failed after %s", took)
		}
	})
}

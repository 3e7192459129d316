package conchkube_test

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"k8s.io/client-go/tools/leaderelection"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/adapters/conchkube"
	"github.com/conchlock/conch/client"
	"github.com/conchlock/conch/conchtest"
)

type settings struct{ ttl, lease, renew, retry time.Duration }

var (
	documented = settings{conch.DefaultTTL, 4 * time.Second, 3 * time.Second, 500 * time.Millisecond}
	defaults   = settings{conch.DefaultTTL, 15 * time.Second, 10 * time.Second, 2 * time.Second}
	longTTL    = settings{20 * time.Second, 15 * time.Second, 10 * time.Second, 2 * time.Second}
)

// elector is a LeaderElector that runs. Its channels tell when its lead has begun and ended.
type elector struct {
	began, ended chan time.Time
	stop         context.CancelFunc
}

func elect(t *testing.T, peer conchkube.Peer, identity string, s settings) *elector {
	ctx, stop := context.WithCancel(t.Context())
	e := &elector{make(chan time.Time, 1), make(chan time.Time, 1), stop}
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	running.Go(func() {
		leaderelection.RunOrDie(ctx, leaderelection.LeaderElectionConfig{
			Lock: conchkube.New(peer, "controller", identity), ReleaseOnCancel: true,
			LeaseDuration: s.lease, RenewDeadline: s.renew, RetryPeriod: s.retry,
			Callbacks: leaderelection.LeaderCallbacks{
				OnStartedLeading: func(ctx context.Context) { e.began <- time.Now(); <-ctx.Done(); e.ended <- time.Now() },
				OnStoppedLeading: func() {},
			},
		})
	})
	return e
}

// within waits for an event of an elector.
func within(t *testing.T, d time.Duration, what string, event <-chan time.Time) time.Time {
	t.Helper()
	select {
	case at := <-event:
		return at
	case <-time.After(d):
		t.Fatalf("%s: not within %s", what, d)
		return time.Time{}
	}
}

// site is a cluster in which the elector at peer a leads. Remote is its client, if it has one.
type site struct {
	*conchtest.Cluster
	remote *client.Client
	leader *elector
}

func newSite(t *testing.T, s settings, remote bool) *site {
	x := &site{Cluster: conchtest.New(t, 3, func(cfg *conch.Config) { cfg.TTL = s.ttl })}
	var peer conchkube.Peer = x.Peer("a")
	if remote {
		x.remote = x.Client("a")
		peer = x.remote
	}
	x.leader = elect(t, peer, "one", s)
	within(t, 2*s.ttl+s.lease, "the first lead", x.leader.began)
	return x
}

// A leader stays while nothing fails, and one that resigns is followed without a wait.
func TestLeaderStays(t *testing.T) {
	for _, s := range []settings{documented, defaults, longTTL} {
		for _, remote := range []bool{false, true} {
			t.Run(fmt.Sprint(s.ttl, s.lease, remote), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					x := newSite(t, s, remote)
					next := elect(t, x.Peer("b"), "two", s)
					select {
					case <-x.leader.ended:
						t.Fatal("the lead has ended")
					case <-next.began:
						t.Fatal("another one leads")
					case <-time.After(time.Minute):
					}
					x.leader.stop()
					within(t, 3*s.retry, "the hand-over", next.began)
				})
			})
		}
	}
}

// However the leader loses its lock, the next one begins only after it has stopped. That holds
// for a successor with a shorter lease, too.
func TestNeverTwoLeaders(t *testing.T) {
	end := func(t *testing.T, x *site) {
		if _, err := x.Peer("c").EndAnyHold(t.Context(), "controller", conch.Request{By: "a test", Reason: "to see"}); err != nil {
			t.Error(err)
		}
	}
	for _, c := range []struct {
		name   string
		remote bool
		fault  func(*testing.T, *site)
	}{
		{"closed peer", false, func(_ *testing.T, x *site) { x.Stop("a") }},
		{"peer cut off", false, func(_ *testing.T, x *site) { x.Cut("a") }},
		{"forced end", false, end},
		{"closed client", true, func(_ *testing.T, x *site) { _ = x.remote.Close() }},
		{"client cut off", true, func(_ *testing.T, x *site) { x.CutClient(x.remote) }},
		{"client of a stopped peer", true, func(_ *testing.T, x *site) { x.Stop("a") }},
		{"client of a crashed peer", true, func(_ *testing.T, x *site) { x.Crash("a") }},
		{"forced end at a client", true, end},
	} {
		for _, s := range []settings{documented, defaults} {
			t.Run(fmt.Sprint(c.name, " ", s.lease), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					x := newSite(t, s, c.remote)
					next := elect(t, x.Peer("b"), "two", documented)
					c.fault(t, x)
					ended := within(t, time.Minute, "the end of the lead", x.leader.ended)
					if began := within(t, time.Minute, "the next lead", next.began); !began.After(ended) {
						t.Errorf("two electors led together for %s", ended.Sub(began))
					}
				})
			})
		}
	}
}

// An elector calls nothing when its client is closed, so the adapter has to unlock by itself.
func TestCloseDoesNotWaitForAnElector(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		x := newSite(t, defaults, true)

		began := time.Now()
		err := x.remote.Close()
		if took := time.Since(began); err != nil || took >= time.Second {
			t.Errorf("Close returned %v after %s", err, took)
		}
	})
}

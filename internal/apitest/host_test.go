package apitest

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/client"
	"github.com/conchlock/conch/conchtest"
	"github.com/conchlock/conch/internal/sys/label"
	"github.com/conchlock/conch/internal/testkit/holdkind"
	"github.com/conchlock/conch/internal/text/cronname"
	"github.com/conchlock/conch/internal/text/release"
	"github.com/conchlock/conch/view"
)

func lookAt(t *testing.T, at conch.Locks, lock string) view.Lock {
	t.Helper()
	v, err := at.Look(t.Context(), lock)
	if err != nil {
		t.Fatal(err)
	}
	return v.Lock(lock)
}

// waitIn keeps a request waiting until the test ends.
func waitIn(t *testing.T, m *conch.Mutex) {
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan struct{})
	go func() {
		defer close(done)
		if hold, err := m.Lock(ctx); err == nil {
			_ = hold.Unlock()
		}
	}()
	t.Cleanup(func() { cancel(); <-done })
	<-time.After(time.Second)
}

func TestRecordOfAJobHasTheLabelOfItsClient(t *testing.T) {
	t.Parallel()
	holdkind.Virtual(t, func(t *testing.T, kind holdkind.Kind) {
		c := kind.Cluster(t, 3)
		remote := c.Client("a", func(cfg *client.Config) { cfg.Label = "the shop" })
		job := kind.Mutex(t, remote, "x")
		for key, options := range map[string][]conch.Option{"the shop": nil, "its own": {conch.WithLabel("its own")}} {
			if err := job.With(options...).Do(t.Context(), func(context.Context, conch.Token) error { return nil }, conch.Once(key)); err != nil {
				t.Fatal(err)
			}
		}

		history, err := remote.History(t.Context(), "x")
		if err != nil || len(history.Runs) != 2 {
			t.Fatalf("got %+v, %v", history, err)
		}
		for _, run := range history.Runs {
			if run.By != run.Key {
				t.Errorf("the run is by %q, want %q", run.By, run.Key)
			}
		}
	})
}

func TestLabelHidesNoMachine(t *testing.T) {
	t.Parallel()
	for name, at := range map[string]func(*conchtest.Cluster, string) conch.Locks{
		"peer":   func(c *conchtest.Cluster, name string) conch.Locks { return c.Peer(name) },
		"client": func(c *conchtest.Cluster, name string) conch.Locks { return labelledClient(c, name) },
	} {
		t.Run(name, func(t *testing.T) {
			holdkind.Virtual(t, func(t *testing.T, kind holdkind.Kind) {
				c := kind.Cluster(t, 3)
				hold, err := kind.Mutex(t, at(c, "a"), "x").Lock(t.Context(), conch.WithLabel("request 1"))
				if err != nil {
					t.Fatal(err)
				}
				defer hold.Unlock()
				waitIn(t, kind.Mutex(t, at(c, "b"), "x").With(conch.WithLabel("request 2")))

				want := label.Host()
				if kind == holdkind.Lease { // A reservation stores only its label.
					want = ""
				}
				l := lookAt(t, at(c, "c"), "x")
				if h := l.Holder; h == nil || h.Label != "request 1" || h.Host != want {
					t.Errorf("the holder is %+v, want the machine %q", h, want)
				}
				if w := l.Waiters; len(w) != 1 || w[0].Label != "request 2" || w[0].Host != label.Host() {
					t.Errorf("the waiters are %+v", w)
				}
			})
		})
	}
}

// labelledClient returns a client whose session has no default label from which to read the machine.
func labelledClient(c *conchtest.Cluster, peers string) *client.Client {
	return c.Client(peers, func(cfg *client.Config) { cfg.Label = "shop" })
}

func TestMovedHoldKeepsItsMachine(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := conchtest.New(t, 3)
		shop := labelledClient(c, "a,b")
		holdOf(t, shop.Mutex("x"))
		first := lookAt(t, shop, "x").Holder.Peer
		c.Stop(first)
		<-time.After(time.Minute)

		if h := lookAt(t, shop, "x").Holder; h == nil || h.Peer == first || h.Host != label.Host() {
			t.Errorf("after the stop of %s, the holder is %+v", first, h)
		}
		s, err := shop.Status(t.Context())
		if err != nil || len(s.Locks) != 1 || s.Locks[0].Host != label.Host() {
			t.Errorf("the status has the locks %+v, and the error %v", s.Locks, err)
		}
	})
}

func TestLongLeaseWithoutALabelNamesItsMachine(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := holdkind.Lease.Cluster(t, 3)
		holdOf(t, holdkind.Lease.Mutex(t, c.Client("a"), "x"))
		if h := lookAt(t, c.Client("b"), "x").Holder; h == nil || h.Host != label.Host() {
			t.Errorf("the holder is %+v", h)
		}
	})
}

// The operator who pauses a job may be on any machine, so the peer's own would be a guess.
func TestEditOfARecordNamesNoMachine(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := conchtest.New(t, 3)
		holdOf(t, c.Client("a").Mutex("x"))
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		operator := c.Client("b")
		go func() { _, _ = operator.Forget(ctx, "x", 0, "", conch.Request{By: "me"}) }()
		<-time.After(time.Second)

		if w := lookAt(t, c.Peer("c"), "x").Waiters; len(w) != 1 || w[0].Host != "" {
			t.Errorf("the waiters are %+v", w)
		}
	})
}

func TestRunnersReportTheirRelease(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := conchtest.New(t, 3)
		runner := conch.WithLabel(cronname.Runner{Who: "me@web1", Version: "1a2b"}.Label())
		holdOf(t, c.Client("a").Mutex("shop/crontab").With(runner))
		waitIn(t, c.Client("b").Mutex("shop/crontab").With(runner))

		l := lookAt(t, c.Client("c"), "shop/crontab")
		if l.Holder.Release != release.Number || len(l.Waiters) != 1 || l.Waiters[0].Release != release.Number {
			t.Errorf("the holder is %+v, and the waiters are %+v", l.Holder, l.Waiters)
		}
	})
}

func TestOnlyRunningPeersHaveARelease(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := conchtest.New(t, 3)
		c.Stop("c")
		<-time.After(time.Minute)

		remote, err := c.Client("a").Status(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		for _, s := range []conch.Status{c.Peer("a").Status(), remote} {
			if s.Release != release.Number || s.Peers[0].Release != release.Number || s.Peers[1].Release != "" {
				t.Errorf("a has the release %q, and the others are %+v", s.Release, s.Peers)
			}
		}
	})
}

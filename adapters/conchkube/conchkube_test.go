package conchkube_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/leaderelection"
	"k8s.io/client-go/tools/leaderelection/resourcelock"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/metrics/server"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/adapters/conchkube"
	"github.com/conchlock/conch/adapters/conchkube/conchctrl"
	"github.com/conchlock/conch/conchtest"
	"github.com/conchlock/conch/view"
)

// join starts a cluster whose only voter is a. Its leases outlast any delay on a busy machine.
func join(t *testing.T, ttl time.Duration) (a, b *conch.Peer) {
	t.Helper()
	cluster := conchtest.New(t, 2, func(cfg *conch.Config) { cfg.Voters, cfg.TTL = []string{"a"}, ttl })
	return cluster.Peer("a"), cluster.Peer("b")
}

// Of two electors of client-go one leads, and the other when the first one has ended.
func TestElectors(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		a, b := join(t, time.Minute)
		leads := make(chan string)
		run := func(ctx context.Context, peer *conch.Peer) <-chan struct{} {
			ended := make(chan struct{})
			go func() {
				defer close(ended)
				leaderelection.RunOrDie(ctx, leaderelection.LeaderElectionConfig{
					Lock:          conchkube.New(peer, "controller", "on "+peer.Name()),
					LeaseDuration: 25 * time.Second, RenewDeadline: 20 * time.Second, RetryPeriod: 50 * time.Millisecond,
					ReleaseOnCancel: true,
					Callbacks: leaderelection.LeaderCallbacks{
						OnStartedLeading: func(ctx context.Context) { leads <- peer.Name(); <-ctx.Done() },
						OnStoppedLeading: func() {},
					},
				})
			}()
			return ended
		}
		first, resign := context.WithCancel(t.Context())
		ended := run(first, a)
		if who := <-leads; who != "a" {
			t.Fatalf("%s leads", who)
		}
		second, stop := context.WithCancel(t.Context())
		after := run(second, b)
		sees(t, b, "controller", "on a")
		resign()
		<-ended
		if who := <-leads; who != "b" {
			t.Errorf("then %s leads", who)
		}
		stop()
		<-after
	})
}

// A manager of controller-runtime leads with it.
func TestManager(t *testing.T) {
	t.Parallel()
	a, _ := join(t, time.Minute)
	options := conchctrl.WithLeaderElection(ctrl.Options{Metrics: server.Options{BindAddress: "0"}}, a, "manager", "the manager")
	manager, err := ctrl.NewManager(&rest.Config{Host: "http://127.0.0.1:0"}, options)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- manager.Start(ctx) }()
	select {
	case <-manager.Elected():
	case err := <-ended:
		t.Fatal(err)
	}
	sees(t, a, "manager", "the manager")
	cancel()
	if err := <-ended; err != nil {
		t.Error(err)
	}
}

// A lock that was taken away is not given to others before its elector has noticed, and a
// successful call means that it is kept for LeaseDuration.
func TestEndedHold(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		a, b := join(t, time.Minute)
		lock := conchkube.New(a, "x", "one")
		record := resourcelock.LeaderElectionRecord{HolderIdentity: "one", LeaseDurationSeconds: 1}
		if err := create(t, lock, record); err != nil {
			t.Fatal(err)
		}
		until := time.Now().Add(time.Second)
		if _, err := a.EndAnyHold(t.Context(), "x", conch.Request{By: "a test", Reason: "to see"}); err != nil {
			t.Fatal(err)
		}
		if err := lock.Update(t.Context(), record); !errors.Is(err, conch.ErrLost) {
			t.Errorf("an elector that has lost the lock: %v", err)
		}
		hold, err := b.Mutex("x").Lock(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		if early := time.Until(until); early > 0 {
			t.Errorf("another one has it %s too early", early)
		}
		_ = hold.Unlock()
	})
}

// A LeaseDuration that a record rounds to nothing is refused, and nobody else has to wait.
func TestShortLease(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		a, _ := join(t, time.Minute)
		err := create(t, conchkube.New(a, "x", "one"), resourcelock.LeaderElectionRecord{HolderIdentity: "one"})
		if err == nil || !strings.Contains(err.Error(), "at least 1s") {
			t.Errorf("got %v", err)
		}
		sees(t, a, "x", "")
	})
}

// sees waits until a peer knows who leads: a busy machine answers late.
func sees(t *testing.T, peer *conch.Peer, name, label string) {
	t.Helper()
	found := errors.New("found")
	if err := peer.WatchLeader(t.Context(), name, func(h view.Holder) error {
		if h.Label == label {
			if label != "" && !h.Leads {
				t.Errorf("%q is not marked as a leader, so the metrics take its hold for a leak", label)
			}
			return found
		}
		return nil
	}); err != found {
		t.Errorf("%q was never seen to lead: %v", label, err)
	}
}

// create tries to lead until it is known whether the lock is free, as an elector does.
func create(t *testing.T, lock resourcelock.Interface, r resourcelock.LeaderElectionRecord) error {
	t.Helper()
	for {
		if err := lock.Create(t.Context(), r); !errors.Is(err, conch.ErrNotAcquired) {
			return err
		}
	}
}

package metrics_test

import (
	"maps"
	"math"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/conchtest"
	"github.com/conchlock/conch/metrics"
)

// wantAges compares the oldest holds of all labels, in whole minutes.
func wantAges(t *testing.T, m *metrics.Metrics, want map[string]float64) {
	t.Helper()
	got := byLock(t, m, "conch_lock_oldest_hold_seconds")
	for label, seconds := range got {
		got[label] = math.Round(seconds / 60)
	}
	if !maps.Equal(got, want) {
		t.Errorf("the oldest holds have lasted %v minutes, want %v", got, want)
	}
}

// mustHold returns a function that takes the results of Lock, and fails the test after an error.
func mustHold(t *testing.T) func(*conch.Hold, error) *conch.Hold {
	return func(h *conch.Hold, err error) *conch.Hold {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return h
	}
}

// observing gives one peer of a cluster an observer.
func observing(name string, m *metrics.Metrics) func(*conch.Config) {
	return func(cfg *conch.Config) {
		if cfg.Name == name {
			cfg.Observer = m
		}
	}
}

func TestOldestHoldOfEachKind(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, must, ctx := metrics.New(metrics.Options{}), mustHold(t), t.Context()
		a := conchtest.NewInvited(t, 1, observing("a", m)).Peer("a")
		plain := must(a.Mutex("plain").Lock(ctx))
		reader := must(a.RWMutex("shared").RLock(ctx))
		must(a.Mutex("leader").Lock(ctx, conch.AsLeader()))
		must(a.Mutex("lease").Lock(ctx, conch.WithLease(time.Hour)))
		detached := a.Mutex("detached").Reservation("build")
		if err := detached.Acquire(ctx, time.Hour); err != nil {
			t.Fatal(err)
		}
		go func() { _, _ = a.Mutex("lease").Lock(ctx) }() // A waiter has no age.

		<-time.After(time.Minute)
		must(a.RWMutex("shared").RLock(ctx))
		<-time.After(time.Minute)
		wantAges(t, m, map[string]float64{"plain": 2, "shared": 2, "leader": 0, "lease": 0, "detached": 0})

		for _, h := range []*conch.Hold{plain, reader} {
			if err := h.Unlock(); err != nil {
				t.Fatal(err)
			}
		}
		must(a.Mutex("detached").Lock(ctx, conch.WithOwner("build")))
		<-time.After(time.Minute)
		wantAges(t, m, map[string]float64{"plain": 0, "shared": 2, "leader": 0, "lease": 0, "detached": 1})
	})
}

// A hold that began under a label of its own is still seen after the fold.
func TestOldestHoldOfFamily(t *testing.T) {
	for limit, label := range map[int]string{20: "customer/*", -1: metrics.Other} {
		synctest.Test(t, func(t *testing.T) {
			m, must := metrics.New(metrics.Options{Locks: limit}), mustHold(t)
			a := conchtest.New(t, 1, observing("a", m)).Peer("a")
			must(a.Mutex("customer/100").Lock(t.Context(), conch.AsLeader()))
			<-time.After(time.Minute)
			must(a.Mutex("customer/101").Lock(t.Context()))
			<-time.After(time.Minute)
			for _, name := range numbered("customer/%d", 30) {
				must(a.Mutex(name).Lock(t.Context()))
			}
			<-time.After(time.Minute)
			wantAges(t, m, map[string]float64{label: 2})
		})
	}
}

func TestLostHoldHasNoAge(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := metrics.New(metrics.Options{})
		cluster := conchtest.New(t, 3, observing("a", m))
		hold := mustHold(t)(cluster.Peer("a").Mutex("x").Lock(t.Context()))
		<-time.After(time.Minute)
		wantAges(t, m, map[string]float64{"x": 1})

		cluster.Cut("a")
		<-hold.Context().Done()
		<-time.After(conch.DefaultTTL)
		wantAges(t, m, map[string]float64{"x": 0})
	})
}

// A client's hold keeps its age, and a leader stays one, when they are resumed after a restart.
func TestResumedHoldKeepsItsAge(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, must := metrics.New(metrics.Options{}), mustHold(t)
		cluster := conchtest.NewInvited(t, 3, observing("a", m))
		remote := cluster.Client("a")
		must(remote.Mutex("x").Lock(t.Context()))
		must(remote.Mutex("leader").Lock(t.Context(), conch.AsLeader()))
		<-time.After(time.Minute)

		cluster.Stop("a")
		cluster.Restart("a")
		<-time.After(time.Minute)
		wantAges(t, m, map[string]float64{"x": 2, "leader": 0})
		if resumes := byLock(t, m, "conch_lock_resumes_total"); resumes["x"] == 0 || resumes["leader"] == 0 {
			t.Errorf("the resumes are %v", resumes)
		}
	})
}

package gate_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/conchtest"
	"github.com/conchlock/conch/internal/jobs/reservation"
	"github.com/conchlock/conch/internal/testkit/longtest"
	"github.com/conchlock/conch/view"
)

// shows checks the lock x in its own view and in that of all locks, at each peer that is named by a letter.
func (c cluster) shows(peers string, ok func(l view.Lock) bool) {
	c.t.Helper()
	for _, peer := range peers {
		for _, lock := range []string{"x", ""} {
			v, err := c.Peer(string(peer)).Look(c.soon(), lock)
			c.want(err, nil)
			text, _ := json.Marshal(v)
			others := slices.ContainsFunc(v.Locks, func(l view.Lock) bool { return l.Name != "x" })
			if !ok(v.Lock("x")) || others || v.More > 0 || strings.Contains(string(text), reservation.SecretPrefix) {
				c.t.Fatalf("the view of %q is %s", lock, text)
			}
		}
	}
}

func reservedUntil(end time.Time) func(view.Lock) bool {
	return func(l view.Lock) bool {
		return l.Holder != nil && l.Holder.IsReservation() && l.Lent == nil && l.Holder.Reservation.Until.Sub(end).Abs() < 15*time.Second
	}
}

func showsFree(l view.Lock) bool { return l.Holder == nil && l.Lent == nil && len(l.Waiters) == 0 }

func TestViewsShowTheEarliestTimer(t *testing.T) {
	run(t, func(c cluster) {
		r := c.at("d").Reservation("build")
		c.want(r.Acquire(c.soon(), 5*time.Minute), nil)
		c.shows("abcd", reservedUntil(time.Now().Add(5*time.Minute)))
		c.Cut("c") // It keeps the first nonce, whose timer ends earlier.
		c.want(r.Renew(c.soon(), 20*time.Minute), nil)
		end := time.Now().Add(20 * time.Minute)
		pass(time.Minute)
		c.Heal("c")
		pass(time.Minute)
		c.Crash("a")
		c.Restart("a")
		later := time.Now().Add(20 * time.Minute)
		pass(time.Minute)
		c.shows("abcd", reservedUntil(end))
		c.Crash("b")
		pass(2 * ttl)
		c.shows("acd", reservedUntil(later))
	})
}

func TestViewsShowNoStaleReservation(t *testing.T) {
	run(t, func(c cluster) {
		r := c.at("a").Reservation("build")
		c.want(r.Acquire(c.soon(), time.Hour), nil)
		pass(time.Second)
		c.Cut("c")
		c.releases(r, true)
		pass(time.Minute)
		c.Heal("c")
		pass(3 * ttl)
		c.shows("abcd", showsFree)
		c.Crash("a")
		pass(3 * ttl)
		c.shows("bcd", showsFree)
		h := c.lock(c.at("d"))
		c.shows("bcd", func(l view.Lock) bool {
			return l.Holder != nil && l.Holder.Token == uint64(h.Token()) && l.Holder.Reservation == nil
		})
	})
}

func TestViewsShowTheLineAsWaiters(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := cluster{conchtest.NewInvited(t, 5, func(cfg *conch.Config) { cfg.NoVote = cfg.Name > "c" }), t}
		h := c.lock(c.at("a"), conch.WithLease(time.Hour))
		var watched atomic.Int64
		go func() {
			_ = c.Peer("e").Watch(t.Context(), "x", func(v view.View) error {
				watched.Store(int64(len(v.Lock("x").Waiters)))
				return nil
			})
		}()
		rivals := make(map[string]<-chan *conch.Hold)
		for _, label := range []string{"c1", "c2", "b1", "b2", "a1", "d1"} {
			rivals[label] = c.rival(c.at(label[:1]), conch.WithLabel(label), conch.WithLease(time.Hour))
		}
		if got := watched.Load(); got != 6 {
			t.Errorf("a spare that watches sees %d waiters, want 6", got)
		}
		if s := c.Peer("b").Status().Locks; len(s) != 1 || s[0].Name != "x" || s[0].Held || s[0].Waiters != 2 {
			t.Errorf("the status has the locks %+v", s)
		}
		for order := []string{"c1", "b1", "a1", "d1", "c2", "b2"}; len(order) > 0; order = order[1:] {
			pass(time.Second)
			c.shows("abcde", func(l view.Lock) bool {
				return slices.EqualFunc(l.Waiters, order, func(w view.Waiter, label string) bool { return w.Label == label })
			})
			c.want(h.Unlock(), nil)
			h = c.enters(rivals[order[0]], ttl)
		}
		c.want(h.Unlock(), nil)
	})
}

func TestViewsDoNotShowPolling(t *testing.T) {
	run(t, func(c cluster) {
		c.want(c.at("a").Reservation("build").Acquire(c.soon(), time.Hour), nil)
		end := time.Now().Add(time.Hour)
		c.rival(c.at("d"))
		var views atomic.Int64
		for _, lock := range []string{"x", ""} {
			go func() { _ = c.Peer("b").Watch(c.t.Context(), lock, func(view.View) error { views.Add(1); return nil }) }()
		}
		if pass(10 * time.Second); views.Load() != 2 {
			t.Errorf("two watchers got %d views of a lock that has not changed", views.Load())
		}
		c.Crash("d") // It has votes for the lock and for the line.
		pass(ttl / 10)
		c.shows("abc", reservedUntil(end))
	})
}

func TestViewsCountUnlistedReservations(t *testing.T) {
	longtest.Skip(t)
	run(t, func(c cluster) {
		const count = 1200
		for i := range count - 1 {
			c.want(c.Peer("a").Mutex(fmt.Sprint("lock", i)).Reservation("build").Acquire(c.soon(), time.Hour), nil)
		}
		c.want(c.at("a").Reservation("build").Acquire(c.soon(), time.Hour), nil)
		end := time.Now().Add(time.Hour)
		c.waits(c.rival(c.at("d")), 30*time.Second)
		v, err := c.Peer("b").Look(c.soon(), "")
		if c.want(err, nil); v.More == 0 || len(v.Locks)+v.More != count || !reservedUntil(end)(v.Lock("x")) {
			t.Errorf("the view has %d locks and %d more, and x is %+v", len(v.Locks), v.More, v.Lock("x"))
		}
	})
}

// The voters store the removal late, so their timers still run when a plain holder takes the lock.
func TestViewsShowALentVoteAfterALateRemoval(t *testing.T) {
	run(t, func(c cluster) {
		holder := c.Client("a")
		h := c.lock(holder.Mutex("x"), conch.WithLease(10*time.Minute), conch.WithWarnings(func(string) {}))
		c.setFull(true, "a", "b", "c")
		c.want(h.Unlock(), nil)
		c.want(holder.Close(), nil)
		c.setFull(false, "a", "b", "c")
		pass(2 * ttl)
		c.lock(c.at("d"))
		c.Crash("d")
		c.shows("a", func(l view.Lock) bool { return l.Lent != nil })
	})
}

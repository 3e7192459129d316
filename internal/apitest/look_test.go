package apitest

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/conchtest"
	"github.com/conchlock/conch/internal/testkit/holdkind"
	"github.com/conchlock/conch/internal/testkit/mutextest"
	"github.com/conchlock/conch/view"
)

// until watches a lock until something is so.
func until(t *testing.T, p *conch.Peer, lock, what string, so func(l view.Lock) bool) view.Lock {
	t.Helper()
	var last view.Lock
	found := errors.New("it is so")
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	if err := p.Watch(ctx, lock, func(v view.View) error {
		last = v.Lock(lock)
		if so(last) {
			return found
		}
		return nil
	}); err != found {
		t.Fatalf("%s: never seen, %v; %+v", what, err, last)
	}
	return last
}

// wait has somebody wait for a lock, who is ended with the test.
func waitFor(t *testing.T, p *conch.Peer, lock string, options ...conch.Option) <-chan *conch.Hold {
	ctx, cancel := context.WithCancel(t.Context())
	got := make(chan *conch.Hold, 1)
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		if h, err := p.Mutex(lock).Lock(ctx, options...); err == nil {
			got <- h
		}
	}()
	t.Cleanup(func() {
		cancel()
		<-ended
	})
	return got
}

// From every peer one sees who holds a lock and who waits, with every algorithm that waits
// in its own way.
func TestLook(t *testing.T) {
	t.Parallel()
	for _, algorithm := range []string{"relay", "ricart-agrawala", "token-ring"} {
		t.Run(algorithm, func(t *testing.T) {
			peers := socketCluster(t, 3, algorithm) // so that views are encoded
			hold, err := peers[1].Mutex("x").Lock(t.Context(), conch.WithLabel("the holder"), conch.WithTrace("00-1-2-01"))
			if err != nil {
				t.Fatal(err)
			}
			waitFor(t, peers[2], "x", conch.WithLabel("first"))
			until(t, peers[0], "x", "the first waits", func(l view.Lock) bool { return len(l.Waiters) == 1 })
			waitFor(t, peers[0], "x", conch.WithLabel("second"))
			for _, p := range peers {
				l := until(t, p, "x", "one holds and both wait", func(l view.Lock) bool {
					return l.Holder != nil && len(l.Waiters) == 2 && len(l.Waiters[0].WaitsFor) > 0
				})
				h := l.Holder
				if h.Peer != "b" || h.Token != uint64(hold.Token()) || h.Label != "the holder" || h.Trace != "00-1-2-01" || h.Deadline.IsZero() != (algorithm != "relay") {
					t.Errorf("%s sees the holder %+v", p.Name(), h)
				}
				// The view may have been faster than the request, whose stamp then is no
				// older: either order may be the queue's.
				if got := l.Waiters[0].Peer + l.Waiters[0].Label + l.Waiters[1].Peer + l.Waiters[1].Label; got != "cfirstasecond" && got != "asecondcfirst" {
					t.Errorf("%s sees waiters %+v", p.Name(), l.Waiters)
				}
			}
			v, err := mutextest.Seen(func() (view.View, error) { return peers[0].Look(t.Context(), "") })
			if err != nil || len(v.Locks) != 1 || len(v.Silent) != 0 {
				t.Errorf("all locks: %+v, %v", v, err)
			}
			unlock(t, hold)
		})
	}
}

// A lock is one, however its name is typed, for who locks it and for who looks.
func TestNamesThatLookAlike(t *testing.T) {
	t.Parallel()
	holdkind.Virtual(t, func(t *testing.T, kind holdkind.Kind) {
		peers := kind.Cluster(t, 2).Peers()
		hold, err := kind.Mutex(t, peers[0], "z\u00fcrich").Lock(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		for _, typed := range []string{"z\u00fcrich", "zu\u0308rich", "z\u00fcrich ", "\tz\u00fcrich\n"} {
			if h, err := kind.Mutex(t, peers[1], typed).TryLock(t.Context()); !errors.Is(err, conch.ErrNotAcquired) {
				t.Errorf("%+q is locked beside the first: %v, %v", typed, h, err)
			}
			until(t, peers[1], typed, "its holder", func(l view.Lock) bool { return l.Holder != nil })
			if v, err := peers[1].Look(t.Context(), typed); err != nil || v.Lock(typed).Holder == nil {
				t.Errorf("%+q is not seen: %+v, %v", typed, v, err)
			}
			if _, err := peers[1].AskHolder(t.Context(), typed, conch.Request{By: "me"}); !errors.Is(err, kind.AskError()) {
				t.Errorf("%+q is not asked: %v", typed, err)
			}
		}
		if _, err := peers[1].EndHold(t.Context(), "zu\u0308rich", hold.Token(), conch.Request{By: "me", Reason: "a test"}); err != nil {
			t.Error(err)
		}
		if kind == holdkind.Lease { // It learns of force at its next renewal.
			<-hold.Context().Done()
		}
		if err := hold.Unlock(); !errors.Is(err, conch.ErrLost) {
			t.Error(err)
		}
		other, err := kind.Mutex(t, peers[1], "Z\u00fcrich").Lock(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		unlock(t, other)
	})
}

// Who waits is told its place, and of changes as they come; never after Lock.
func TestProgress(t *testing.T) {
	t.Parallel()
	holdkind.Virtual(t, func(t *testing.T, kind holdkind.Kind) {
		peers := kind.Cluster(t, 2).Peers()
		hold, err := kind.Mutex(t, peers[0], "x").Lock(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		other := waitFor(t, peers[0], "x", kind.Options()...) // it asks when the holder has left: after the other peer's
		until(t, peers[1], "x", "it waits", func(l view.Lock) bool { return len(l.Waiters) == 1 })
		places := make(chan int, 1000)
		returned := false
		done := make(chan struct{})
		go func() {
			defer close(done)
			h, err := kind.Mutex(t, peers[1], "x").Lock(t.Context(), conch.WithProgress(func(place int, l view.Lock) {
				if returned {
					t.Error("told after Lock has returned")
				}
				if l.Holder != nil {
					places <- place
				}
			}))
			returned = true
			if err != nil {
				t.Error(err)
				return
			}
			unlock(t, h)
		}()
		want := 1
		if kind == holdkind.Lease { // The other waiter has not had to wait for its peer, and is first in the line.
			want = 2
		}
		for place := 0; place != want; { // not in the view at once
			place = <-places
		}
		unlock(t, hold)
		unlock(t, <-other)
		<-done
	})
}

// A hold can be ended from any peer: its caller is told why, nobody gets in before it has
// left or its lease has ended, and it is in the audit logs.
func TestEnd(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		peers := conchtest.New(t, 3, func(cfg *conch.Config) { cfg.Dir = filepath.Join(dir, cfg.Name) }).Peers()
		hold, err := peers[0].Mutex("x").Lock(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		next := waitFor(t, peers[1], "x")
		for _, wrong := range []struct {
			lock, by, reason string
			token            conch.Token
		}{{"", "me", "why", 1}, {"x", "", "why", 1}, {"x", "me", "", 1}, {"x", "me\n", "why", 1}, {"x", "me", "why", 1}, {"y", "me", "why", 1}, {"x", "me", "why", 0}} {
			if _, err := peers[2].EndHold(t.Context(), wrong.lock, wrong.token, conch.Request{By: wrong.by, Reason: wrong.reason}); err == nil {
				t.Errorf("%+v: it was ended", wrong)
			}
		}
		for _, wrong := range []struct{ lock, by, reason string }{{"", "me", "why"}, {"x", "", "why"}, {"x", "me", ""}, {"y", "me", "why"}} {
			if _, err := peers[2].EndAnyHold(t.Context(), wrong.lock, conch.Request{By: wrong.by, Reason: wrong.reason}); err == nil {
				t.Errorf("%+v: it was ended", wrong)
			}
		}
		if hold.Context().Err() != nil {
			t.Fatal("it was ended by somebody else's mistake")
		}
		h, err := peers[2].EndHold(t.Context(), "x", hold.Token(), conch.Request{By: "root@c", Reason: "it hangs", Identity: "user:root"})
		if err != nil || h.Peer != "a" {
			t.Fatalf("%+v, %v", h, err)
		}
		if cause := context.Cause(hold.Context()); !errors.Is(cause, conch.ErrLost) || !strings.Contains(cause.Error(), "root@c forced an unlock: it hangs") {
			t.Errorf("its context's cause is %v", cause)
		}
		deadline := hold.Deadline()
		other := <-next // without its Unlock
		if time.Now().Before(deadline) {
			t.Error("the next got in while the lease lasts")
		}
		unlock(t, other)
		for name, want := range map[string]string{"a": "end done", "c": "end asked for"} {
			var line struct{ Peer, Event, Lock, By, Identity, Reason string }
			text, err := os.ReadFile(filepath.Join(dir, name, "audit.log"))
			lines := strings.Split(strings.TrimSpace(string(text)), "\n")
			if err != nil || json.Unmarshal([]byte(lines[len(lines)-1]), &line) != nil {
				t.Fatalf("%s: %v, %q", name, err, text)
			}
			if got := fmt.Sprint(line); got != fmt.Sprint(struct{ Peer, Event, Lock, By, Identity, Reason string }{name, want, "x", "root@c", "user:root", "it hangs"}) {
				t.Errorf("the audit log of %s: %s", name, got)
			}
		}
	})
}

// An end that cannot be kept in the audit log is not done.
func TestEndNotKept(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		p := conchtest.New(t, 1, func(cfg *conch.Config) { cfg.Dir = dir }).Peer("a")
		hold, err := p.Mutex("x").Lock(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		if err := os.Mkdir(filepath.Join(dir, "audit.log"), 0o700); err != nil {
			t.Fatal(err)
		}
		if _, err := p.EndAnyHold(t.Context(), "x", conch.Request{By: "me", Reason: "why"}); err == nil || !strings.Contains(err.Error(), "audit log") {
			t.Errorf("ended: %v", err)
		}
		unlock(t, hold)
	})
}

// Without leases, a hold that was ended goes on when its holder leaves, and no earlier.
func TestEndWithoutLease(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		peers := cluster(t, 2, "ricart-agrawala")
		hold, err := peers[0].Mutex("x").Lock(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		next := waitFor(t, peers[1], "x")
		if _, err := peers[1].EndAnyHold(t.Context(), "x", conch.Request{By: "me", Reason: "why"}); err != nil {
			t.Fatal(err)
		}
		<-hold.Context().Done()
		<-hold.Asked()
		l := until(t, peers[1], "x", "it is told to leave", func(l view.Lock) bool { return l.Holder != nil && l.Holder.Ended != "" })
		if !l.Holder.Deadline.IsZero() {
			t.Errorf("%+v", l.Holder)
		}
		select {
		case <-next:
			t.Error("the next got in while the holder is inside")
		default:
		}
		if err := hold.Unlock(); !errors.Is(err, conch.ErrLost) {
			t.Errorf("Unlock: %v", err)
		}
		unlock(t, <-next)
	})
}

func unlock(t *testing.T, h *conch.Hold) {
	t.Helper()
	if err := h.Unlock(); err != nil {
		t.Error(err)
	}
}

package session

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/internal/hold/locker"
	"github.com/conchlock/conch/internal/rpc/fault"
)

// stall lets new requests wait at the gate until relieve is called.
func stall(all *Table) (relieve func()) {
	through := make(chan struct{})
	all.cfg.AwaitNetwork, all.gate.passed = func() { <-through }, batch
	return func() { close(through) }
}

// A line that is late takes one burst of requests, and refuses the next.
func TestLateLineIsOverload(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		all := newTable(join(t))
		defer all.Close()
		defer stall(all)()
		s := open(t, all, time.Second)
		if _, err := s.attach(Request{ID: "first", Lock: "x"}); err != nil {
			t.Fatal(err)
		}
		<-time.After(conch.DefaultTTL/lagShare + time.Millisecond)
		refused := false
		all.mu.Lock()
		for range all.cfg.MaxWaiting {
			refused = refused || all.overloaded()
		}
		all.mu.Unlock()
		if refused {
			t.Error("a burst is refused")
		}
		if _, err := s.attach(Request{ID: "next", Lock: "y"}); !errors.Is(err, fault.ErrOverloaded) {
			t.Errorf("after the burst: %v", err)
		}
	})
}

// However slow a peer is, it refuses no part of a burst, and begins the requests in their order.
func TestSlowPeerAdmitsBurst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		all := newTable(join(t))
		defer all.Close()
		stall(all)
		all.cfg.AwaitNetwork = func() { <-time.After(time.Second) }
		s, requests := open(t, all, time.Second), make([]*request, MaxRequests)
		for i := range requests {
			var err error
			if requests[i], err = s.attach(Request{ID: fmt.Sprint(i), Lock: "x"}); err != nil {
				t.Fatalf("request %d: %v", i, err)
			}
			<-time.After(3 * time.Millisecond)
		}
		for _, r := range requests {
			if <-r.done; r.err != nil {
				t.Fatalf("request %s: %v", r.ID, r.err)
			}
			s.Cancel(r.ID, false)
		}
	})
}

// A request that is cancelled at the gate ends at once, and never takes its lock.
func TestCancelAtGate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		peer := join(t)
		all := newTable(peer)
		defer all.Close()
		relieve, s := stall(all), open(t, all, time.Second)
		r, err := s.attach(Request{ID: "1", Lock: "x"})
		if err != nil {
			t.Fatal(err)
		}
		if s.Cancel("1", false); !errors.Is(r.err, errCancelled) {
			t.Errorf("the request has ended with %v", r.err)
		}
		relieve()
		synctest.Wait()
		if _, err := peer.Mutex("x").TryLock(t.Context()); err != nil {
			t.Error(err)
		}
	})
}

// The peer ends a try at the gate by itself, since not every client has a limit of its own.
func TestTryAtGateEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		all := newTable(join(t))
		defer all.Close()
		relieve, s := stall(all), open(t, all, time.Second)
		defer relieve()
		r, err := s.attach(Request{ID: "1", Lock: "x", Options: locker.Request{Try: true}})
		if err != nil {
			t.Fatal(err)
		}
		<-time.After(locker.TryFor)
		synctest.Wait()
		if !errors.Is(r.err, conch.ErrCannotTell) || !strings.Contains(fmt.Sprint(r.err), "overloaded") {
			t.Errorf("the try has ended with %v", r.err)
		}
	})
}

// If the line takes the last room for waiters, that passes, and a program may ask again.
func TestFullLineIsOverload(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		all := newTable(join(t))
		defer all.Close()
		defer stall(all)()
		s := open(t, all, time.Second)
		all.waiting = all.cfg.MaxWaiting - 1
		if _, err := s.attach(Request{ID: "1", Lock: "x"}); err != nil {
			t.Fatal(err)
		}
		if _, err := s.attach(Request{ID: "2", Lock: "y"}); !errors.Is(err, fault.ErrOverloaded) {
			t.Errorf("got %v", err)
		}
	})
}

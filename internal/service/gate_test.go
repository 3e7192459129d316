package service

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"connectrpc.com/connect/v2"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/client"
	"github.com/conchlock/conch/internal/env"
	"github.com/conchlock/conch/internal/fault"
	"github.com/conchlock/conch/internal/locker"
	"github.com/conchlock/conch/internal/mux"
	"github.com/conchlock/conch/internal/virtual"
	conchv1 "github.com/conchlock/conch/proto/conch/v1"
	"github.com/conchlock/conch/proto/conch/v1/conchv1connect"
)

// stall lets new requests wait at the gate of a server until relieve is called.
func stall(s *Server) (relieve func()) {
	through := make(chan struct{})
	s.sessions.mu.Lock()
	defer s.sessions.mu.Unlock()
	s.sessions.gate = gate{probe: func() { <-through }, passed: batch}
	return func() { close(through) }
}

// overload stalls a server, and uses up its burst.
func overload(t *testing.T, s *Server) (relieve func()) {
	t.Helper()
	relieve, a := stall(s), s.sessions
	if _, err := open(t, a).want(ask{id: "first", lock: "first"}); err != nil {
		t.Fatal(err)
	}
	<-time.After(conch.DefaultTTL/lagShare + time.Millisecond)
	a.mu.Lock()
	defer a.mu.Unlock()
	for range burst {
		if a.overloaded() {
			t.Fatal("a burst is refused")
		}
	}
	return relieve
}

func TestOverloadRefusesOnlyNewRequests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, wire := serveInMemory(t, join(t))
		calls := conchv1connect.NewLocksClient(wire)
		opened, err := calls.Open(t.Context(), &conchv1.OpenRequest{})
		if err != nil {
			t.Fatal(err)
		}
		acquire := func(lock string) error {
			_, err := calls.Acquire(t.Context(), &conchv1.AcquireRequest{Session: opened.GetSession(), RequestId: lock, Lock: lock})
			return err
		}
		if err := acquire("held"); err != nil {
			t.Fatal(err)
		}
		relieve := overload(t, s)
		if err := acquire("new"); connect.CodeOf(err) != connect.CodeResourceExhausted || !errors.Is(fault.Decode(err), fault.ErrOverloaded) {
			t.Errorf("a new request: %v", err)
		}
		if err := acquire("held"); err != nil {
			t.Errorf("a repeated request: %v", err)
		}
		if alive, err := calls.KeepAlive(t.Context(), &conchv1.KeepAliveRequest{Session: opened.GetSession()}); len(alive.GetLeases()) != 1 {
			t.Errorf("KeepAlive: %v, %v", alive, err)
		}
		relieve()
		synctest.Wait()
		if err := acquire("new"); err != nil {
			t.Errorf("afterwards: %v", err)
		}
		if _, err := calls.Close(t.Context(), &conchv1.CloseRequest{Session: opened.GetSession()}); err != nil {
			t.Error(err)
		}
	})
}

// Released clients repeat a call only if it is unavailable.
func TestOverloadForOlderClients(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, _ := serveInMemory(t, join(t))
		near, far := net.Pipe()
		s.direct.Serve(t.Context(), far, bufio.NewReader(far))
		c := mux.NewClient(near, bufio.NewReader(near))
		defer c.Close()
		r := &conchv1.AcquireRequest{Session: open(t, s.sessions).id, RequestId: "1", Lock: "x"}
		defer overload(t, s)()
		err := directly(t.Context(), c, conchv1connect.LocksAcquireProcedure, r, &conchv1.AcquireResponse{})
		if f, ok := errors.AsType[*mux.Failure](err); !ok || f.Code != uint32(connect.CodeUnavailable) {
			t.Errorf("the answer is %v", err)
		}
	})
}

// However slow a peer is, it refuses no part of a burst, and begins the requests in their order.
func TestSlowPeerAdmitsBurst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, _ := serveInMemory(t, join(t))
		stall(s)
		s.sessions.gate.probe = func() { <-time.After(time.Second) }
		session, wishes := open(t, s.sessions), make([]*wish, maxWishes)
		for i := range wishes {
			var err error
			if wishes[i], err = session.want(ask{id: fmt.Sprint(i), lock: "x"}); err != nil {
				t.Fatalf("request %d: %v", i, err)
			}
			<-time.After(3 * time.Millisecond)
		}
		for _, w := range wishes {
			if <-w.done; w.err != nil {
				t.Fatalf("request %s: %v", w.id, w.err)
			}
			session.cancelWish(w.id, false)
		}
	})
}

// A request that is cancelled at the gate ends at once, and never takes its lock.
func TestCancelAtGate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		peer := join(t)
		s, _ := serveInMemory(t, peer)
		relieve, session := stall(s), open(t, s.sessions)
		w, err := session.want(ask{id: "1", lock: "x"})
		if err != nil {
			t.Fatal(err)
		}
		if session.cancelWish("1", false); !errors.Is(w.err, errGivenUp) {
			t.Errorf("the request has ended with %v", w.err)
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
		s, _ := serveInMemory(t, join(t))
		relieve, session := stall(s), open(t, s.sessions)
		defer relieve()
		w, err := session.want(ask{id: "1", lock: "x", options: locker.Request{Try: true}})
		if err != nil {
			t.Fatal(err)
		}
		<-time.After(locker.TryFor)
		synctest.Wait()
		if !errors.Is(w.err, conch.ErrCannotTell) || !strings.Contains(fmt.Sprint(w.err), "overloaded") {
			t.Errorf("the try has ended with %v", w.err)
		}
	})
}

// If the line takes the last room for waiters, that passes, and a program may ask again.
func TestFullLineIsOverload(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, _ := serveInMemory(t, join(t))
		defer stall(s)()
		session := open(t, s.sessions)
		s.sessions.waits = maxWaits - 1
		if _, err := session.want(ask{id: "1", lock: "x"}); err != nil {
			t.Fatal(err)
		}
		if _, err := session.want(ask{id: "2", lock: "y"}); !errors.Is(err, fault.ErrOverloaded) {
			t.Errorf("got %v", err)
		}
	})
}

// dialInMemory returns a client of a server.
func dialInMemory(t *testing.T, s *Server) *client.Client {
	t.Helper()
	l := virtual.NewListener()
	s.Serve(l)
	dial := func(ctx context.Context, _, _ string) (net.Conn, error) { return l.Dial(ctx) }
	c, err := client.New(env.On(client.Config{Addr: "unix:a"}, env.Client{Clock: s.sessions.clock, Dial: dial}))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() })
	return c
}

func TestClientOutlastsOverload(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, _ := serveInMemory(t, join(t))
		c := dialInMemory(t, s)
		held, err := c.Mutex("held").Lock(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		time.AfterFunc(time.Minute, overload(t, s))
		if _, err := c.Mutex("x").TryLock(t.Context()); !errors.Is(err, conch.ErrCannotTell) || !strings.Contains(fmt.Sprint(err), "overloaded") {
			t.Errorf("TryLock: %v", err)
		}
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
		defer cancel()
		if _, err := c.Mutex("x").Lock(ctx); !errors.Is(err, context.DeadlineExceeded) || !strings.Contains(fmt.Sprint(err), "overloaded") {
			t.Errorf("Lock with a deadline: %v", err)
		}
		if _, err := c.Mutex("x").Lock(t.Context()); err != nil {
			t.Errorf("Lock: %v", err)
		}
		if err := held.Unlock(); err != nil {
			t.Errorf("the earlier hold: %v", err)
		}
	})
}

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
	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/client"
	"github.com/conchlock/conch/internal/env"
	"github.com/conchlock/conch/internal/fault"
	"github.com/conchlock/conch/internal/mux"
	"github.com/conchlock/conch/internal/virtual"
	conchv1 "github.com/conchlock/conch/proto/conch/v1"
	"github.com/conchlock/conch/proto/conch/v1/conchv1connect"
)

// withoutGate makes a server admit all requests, however slow the machine is.
func withoutGate(s *Server) { s.sessions.gate.began = algo.Never }

// overload lets the probe of a server hang until relieve is called, and uses up its burst.
func overload(s *Server) (relieve func()) {
	a, through := s.sessions, make(chan struct{})
	a.mu.Lock()
	a.gate = gate{probe: func() { <-through }, began: -1 << 62}
	for range trickle + 1 + burst {
		a.admit()
	}
	a.mu.Unlock()
	<-time.After(conch.DefaultTTL/lagShare + time.Millisecond)
	return func() { close(through) }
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
		relieve := overload(s)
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
		defer overload(s)()
		err := directly(t.Context(), c, conchv1connect.LocksAcquireProcedure, r, &conchv1.AcquireResponse{})
		if f, ok := errors.AsType[*mux.Failure](err); !ok || f.Code != uint32(connect.CodeUnavailable) {
			t.Errorf("the answer is %v", err)
		}
	})
}

// A peer that is slow without many requests, as after a pause, refuses none.
func TestSlowPeerAdmitsBurst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, _ := serveInMemory(t, join(t))
		a := s.sessions
		a.mu.Lock()
		defer a.mu.Unlock()
		for late, least := range map[bool]int{false: burst, true: trickle} {
			a.gate = gate{probing: true, late: late, began: a.clock().Add(-a.ttl())}
			for i := range least + 1 {
				if got := a.admit(); got != (i < least) {
					t.Fatalf("request %d of %d is admitted: %t", i, least, got)
				}
			}
		}
	})
}

// dialInMemory returns a client of a server.
func dialInMemory(t *testing.T, s *Server) *client.Client {
	t.Helper()
	l := virtual.NewListener()
	s.Serve(l)
	dial := func(ctx context.Context, _, _ string) (net.Conn, error) { return l.Dial(ctx) }
	made, err := env.NewClient(client.Config{Addr: "unix:a"}, env.Client{Clock: s.sessions.clock, Dial: dial})
	if err != nil {
		t.Fatal(err)
	}
	c := made.(*client.Client)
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
		time.AfterFunc(time.Minute, overload(s))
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

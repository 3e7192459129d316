package service

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"connectrpc.com/connect/v2"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/internal/hold/quota"
	"github.com/conchlock/conch/internal/rpc/fault"
	"github.com/conchlock/conch/internal/rpc/local"
	"github.com/conchlock/conch/internal/server/session"
	"github.com/conchlock/conch/internal/sys/env"
	"github.com/conchlock/conch/internal/testkit/longtest"
	"github.com/conchlock/conch/internal/virtual"
	conchv1 "github.com/conchlock/conch/proto/conch/v1"
	"github.com/conchlock/conch/proto/conch/v1/conchv1connect"
)

// fromHost is a listener whose connections all come from one address.
type fromHost struct {
	net.Listener
	host byte
}

func (l fromHost) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	return hostConn{conn, l.host}, err
}

type hostConn struct {
	net.Conn
	host byte
}

func (c hostConn) RemoteAddr() net.Addr { return &net.TCPAddr{IP: net.IPv4(127, 0, 0, c.host)} }

// watcher returns a function that begins a watch from a host, and returns its explained error.
func watcher(t *testing.T, s *Server, host byte) func(ctx context.Context, lock string) error {
	l := virtual.NewListener()
	s.Serve(fromHost{l, host})
	w, err := local.DialWith(func(ctx context.Context, _, _ string) (net.Conn, error) { return l.Dial(ctx) }, "unix:a", nil)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(w.Close)
	views := conchv1connect.NewViewsClient(connect.NewClient(w))
	return func(ctx context.Context, lock string) error {
		return w.Explain(first(views.Watch(ctx, &conchv1.WatchViewRequest{Lock: lock})))
	}
}

func TestOneClientLeavesWatches(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		calls quota.Limit
		lock  func(i int) string
		most  int
	}{
		"of many locks": {newLastingCalls().limit, func(i int) string { return fmt.Sprint(i) }, 256},
		"of one lock":   {quota.Limit{Max: 40, Kept: 10}, func(int) string { return "x" }, 30},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s, _ := serveInMemory(t, join(t))
				s.lasting.limit = c.calls
				greedy, other := watcher(t, s, 1), watcher(t, s, 2)
				for range 2 { // What has ended is no longer counted.
					ctx, cancel := context.WithCancel(t.Context())
					for i := range c.most {
						if err := greedy(ctx, c.lock(i)); err != nil {
							t.Fatalf("watch %d: %v", i, err)
						}
					}
					if err := other(ctx, "another"); err != nil {
						t.Errorf("another client: %v", err)
					}
					if err := greedy(ctx, "another"); !errors.Is(err, fault.ErrTooMany) || errors.Is(err, local.ErrNoPeer) {
						t.Errorf("one more: %v", err)
					}
					cancel()
					synctest.Wait()
				}
			})
		})
	}
}

func TestOneClientLeavesLocks(t *testing.T) {
	t.Parallel()
	longtest.Skip(t)
	synctest.Test(t, func(t *testing.T) {
		s, _ := serveInMemory(t, joinWith(t, conch.Config{Algorithm: "lamport"}))
		var sessions []*session.Session
		var ids int
		// fill returns how many locks a client gets, with as many sessions as that takes.
		fill := func(origin string) int {
			for got := 0; ; got++ {
				if got%session.MaxRequests == 0 {
					opened, err := s.sessions.Open(session.Options{Origin: origin, TTL: time.Hour})
					if err != nil {
						t.Fatal(err)
					}
					sessions = append(sessions, opened)
				}
				ids++
				id := fmt.Sprint(ids)
				_, err := awaitLease(t.Context(), func(answer func(session.Lease, error)) func(error) {
					return sessions[len(sessions)-1].Acquire(session.Request{ID: id, Lock: id, Spelling: id}, 0, answer)
				})
				if errors.Is(err, fault.ErrTooMany) {
					return got
				} else if err != nil {
					t.Fatal(err)
				}
			}
		}
		if greedy, other := fill("greedy"), fill("other"); greedy != 16384-256 || other != 128 {
			t.Errorf("the first client gets %d locks, and the second %d", greedy, other)
		}
		sessions[len(sessions)-1].Cancel(fmt.Sprint(ids-1), false)
		for _, opened := range sessions[1 : len(sessions)-1] {
			opened.Close()
		}
		if got := fill("greedy"); got != 16384-256-127-session.MaxRequests {
			t.Errorf("after it has given most of them back, the first client gets %d more", got)
		}
		for _, opened := range sessions {
			opened.Close()
		}
	})
}

// Pruning neither counts nor changes what the caller may not see, and changes nothing unless the caller may
// take all the rest.
func TestRulesForPruning(t *testing.T) {
	t.Parallel()
	peer := join(t)
	r := obey(t, New(env.Open(peer)), rule("program:report", "x-own", "take")+rule("program:report", "x-seen", "see"))
	defer r.end()
	for _, lock := range []string{"x-hidden", "x-own", "x-seen"} {
		if err := peer.SetNote(t.Context(), lock, 0, []byte("note"), conch.Request{By: "me"}); err != nil {
			t.Fatal(err)
		}
	}
	const all = `{"prefix": "x-", "notes": true, "author": {"by": "me"}}`
	if w := r.as(report, "Records/Prune", all); w.Code != http.StatusForbidden || len(r.refusals()) != 1 {
		t.Errorf("with a lock that it may only see: %d %s", w.Code, w.Body)
	}
	r.change(rule("program:report", "x-own", "take"))
	if w := r.as(report, "Records/Prune", all); strings.ReplaceAll(w.Body.String(), " ", "") != `{"removed":1}` {
		t.Errorf("with its own lock: %d %s", w.Code, w.Body)
	}
	if left, err := peer.Prune(t.Context(), conch.Pruning{Notes: true, DryRun: true}, conch.Request{By: "me"}); err != nil || left.Removed != 2 {
		t.Errorf("%d notes are left: %v", left.Removed, err)
	}
}

// The warning of a full store names a prefix only to those who may see all locks.
func TestWarningHidesPrefix(t *testing.T) {
	t.Parallel()
	longtest.Skip(t)
	synctest.Test(t, func(t *testing.T) {
		peer := join(t)
		for i := 0; !strings.Contains(peer.Status().Store.Warning, "bill-"); i++ {
			for j := range 100 {
				if err := peer.SetNote(t.Context(), fmt.Sprintf("bill-%03d%02d", i, j), 0, make([]byte, conch.MaxNote), conch.Request{By: "me"}); err != nil {
					t.Fatal(err)
				}
			}
		}
		r := obey(t, New(env.Open(peer)), "")
		defer r.end()
		for _, locks := range []string{"*", "x"} {
			r.change(rule("program:report", locks, "see"))
			for call, body := range map[string]string{"Peers/Get": "{}", "Views/Get": "{}", "Locks/Open": `{"moves": true}`} {
				if text := r.as(report, call, body).Body.String(); !strings.Contains(text, "conch prune") || strings.Contains(text, "bill-") != (locks == "*") {
					t.Errorf("%s for a client that sees %s: %s", call, locks, text)
				}
			}
		}
	})
}

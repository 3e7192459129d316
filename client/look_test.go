package client_test

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"reflect"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/client"
	"github.com/conchlock/conch/conchtest"
	"github.com/conchlock/conch/internal/testkit/holdkind"
	"github.com/conchlock/conch/internal/testkit/system"
	"github.com/conchlock/conch/view"
)

// newClient returns a client without a session.
func newClient(t *testing.T, addr string) *client.Client {
	t.Helper()
	c, err := client.New(client.Config{Addr: addr})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	return c
}

// A client sees and steers as a peer does, and with the same errors.
func TestSeeAndSteer(t *testing.T) {
	t.Parallel()
	holdkind.Virtual(t, func(t *testing.T, kind holdkind.Kind) {
		cluster := kind.Cluster(t, 2)
		peers := cluster.Peers()
		hold, err := kind.Mutex(t, peers[0], "x").Lock(t.Context(), conch.WithLabel("a program"))
		if err != nil {
			t.Fatal(err)
		}
		why := conch.Request{By: "me", Reason: "it hangs"}
		for _, see := range []conch.Locks{peers[1], cluster.Client("b")} {
			seen, err := see.Look(t.Context(), "x")
			if h := seen.Lock("x").Holder; err != nil || h == nil || h.Peer != "a" || h.Label != "a program" {
				t.Errorf("%T.Look: %+v, %v", see, seen, err)
			}
			enough := errors.New("enough")
			if err := see.Watch(t.Context(), "", func(v view.View) error {
				if seen = v; len(v.Silent) > 0 {
					return nil // a peer is slow to answer
				}
				return enough
			}); err != enough || len(seen.Locks) != 1 {
				t.Errorf("%T.Watch: %+v, %v", see, seen, err)
			}
			if h, err := see.AskHolder(t.Context(), "x", why); !errors.Is(err, kind.AskError()) || err == nil && h.Token != uint64(hold.Token()) {
				t.Errorf("%T.AskHolder: %+v, %v", see, h, err)
			}
			const name = `it is held with another token`
			if _, err := see.AskHolder(t.Context(), name, why); !errors.Is(err, conch.ErrNotHeld) || err.Error() != `conch: lock "`+name+`": nobody holds it` {
				t.Errorf("%T.AskHolder for a lock that nobody holds: %v", see, err)
			}
			if _, err := see.EndHold(t.Context(), "x", hold.Token()+1, why); !errors.Is(err, conch.ErrOtherToken) {
				t.Errorf("%T.EndHold with another token: %v", see, err)
			}
			if _, err := see.EndAnyHold(t.Context(), "x", conch.Request{By: "me"}); err == nil || errors.Is(err, client.ErrNoPeer) {
				t.Errorf("%T.EndAnyHold without a reason: %v", see, err)
			}
			if _, err := see.EndHold(t.Context(), "x", 0, why); err == nil {
				t.Errorf("%T.EndHold ends one that it was not told", see)
			}
		}
		if h, err := cluster.Client("b").EndAnyHold(t.Context(), "x", why); err != nil || h.Peer != "a" {
			t.Errorf("EndAnyHold: %+v, %v", h, err)
		}
		if kind == holdkind.Lease { // It learns of force at its next renewal.
			<-hold.Context().Done()
		}
		if err := hold.Unlock(); !errors.Is(err, conch.ErrLost) {
			t.Errorf("its holder: %v", err)
		}
	})
}

// Of several holders none is ended without its token.
func TestEndAnyHoldOfSeveral(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := conchtest.New(t, 1)
		peers := cluster.Peers()
		for range 2 {
			if _, err := peers[0].RWMutex("x").RLock(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
		const want = `conch: lock "x": several share it, 2 of them: give the token of the one that you mean`
		for _, see := range []conch.Locks{peers[0], cluster.Client("a")} {
			_, err := see.EndAnyHold(t.Context(), "x", conch.Request{By: "me", Reason: "it hangs"})
			if !errors.Is(err, conch.ErrShared) || err.Error() != want {
				t.Errorf("%T: %v", see, err)
			}
		}
	})
}

// A client knows the whole status of its peer.
func TestStatus(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := conchtest.New(t, 2)
		peers := cluster.Peers()
		hold, err := peers[0].Mutex("x").Lock(t.Context(), conch.WithLabel("a program"))
		if err != nil {
			t.Fatal(err)
		}
		c := cluster.Client("a")
		got, err := c.Status(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		want := peers[0].Status()
		if len(got.Locks) != len(want.Locks) {
			t.Fatalf("%+v", got)
		}
		want.Since = want.Since.UTC()
		for i := range want.Peers {
			want.Peers[i].Since = want.Peers[i].Since.UTC()
		}
		for i := range want.Locks {
			want.Locks[i].Since = want.Locks[i].Since.UTC()
			if d := want.Locks[i].Deadline.Sub(got.Locks[i].Deadline); d.Abs() < time.Second { // two clocks are read for it
				want.Locks[i].Deadline = got.Locks[i].Deadline
			}
		}
		if !reflect.DeepEqual(got, want) {
			t.Errorf("got  %+v\nwant %+v", got, want)
		}
		if err := c.Ready(t.Context()); err != nil {
			t.Error(err)
		}
		if err := hold.Unlock(); err != nil {
			t.Error(err)
		}
	})
}

// A client is told when a peer comes, and that its own is not ready before.
func TestWatchPeers(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := conchtest.New(t, 2)
		cluster.Stop("b")
		cluster.Settle()
		peer, c := cluster.Peer("a"), cluster.Client("a")
		want := peer.Ready()
		if got := c.Ready(t.Context()); want == nil || got == nil || errors.Is(got, client.ErrNoPeer) {
			t.Errorf("without the other peer: got %v, want %v", got, want)
		}
		second, enough := false, errors.New("enough")
		err := c.WatchPeers(t.Context(), func(s conch.Status) error {
			switch {
			case s.Peers[0].Up:
				return enough
			case !second:
				second = true
				cluster.Restart("b")
			}
			return nil
		})
		if err != enough {
			t.Error(err)
		}
	})
}

// A client that needs no session needs no peer before it is used, and none when it is closed.
func TestNew(t *testing.T) {
	t.Parallel()
	if _, err := client.New(client.Config{Addr: "here"}); err == nil {
		t.Error("an address that is none is taken")
	}
	c := newClient(t, "unix:"+system.ShortDir(t)+"/nobody")
	calls := func(want error) {
		t.Helper()
		ctx := t.Context()
		_, look := c.Look(ctx, "")
		_, ask := c.AskHolder(ctx, "x", conch.Request{By: "me"})
		_, end := c.EndHold(ctx, "x", 1, conch.Request{By: "me", Reason: "why"})
		_, status := c.Status(ctx)
		for i, err := range []error{
			look, ask, end, status, c.Ready(ctx),
			c.Watch(ctx, "", func(view.View) error { return nil }), c.WatchPeers(ctx, func(conch.Status) error { return nil }),
		} {
			if !errors.Is(err, want) {
				t.Errorf("call %d: got %v, want %v", i+1, err, want)
			}
		}
	}
	calls(client.ErrNoPeer)
	for known := false; !known; { // a busy machine may not have asked anybody within half a second
		_, err := c.Mutex("x").TryLock(t.Context())
		if known = errors.Is(err, client.ErrNoPeer); !errors.Is(err, conch.ErrNotAcquired) {
			t.Fatalf("TryLock: %v", err)
		}
	}
	if err := c.Close(); err != nil {
		t.Error(err)
	}
	calls(conch.ErrClosed)
	ctx, cancel := context.WithTimeoutCause(t.Context(), time.Nanosecond, errSoon)
	defer cancel()
	<-ctx.Done()
	if _, err := conchtest.New(t, 1).Client("a").Look(ctx, ""); !errors.Is(err, errSoon) {
		t.Errorf("Look, when its time is over: %v", err)
	}
}

var errSoon = errors.New("it should have been sooner")

// What answers, and is no peer, is none.
func TestNotAPeer(t *testing.T) {
	t.Parallel()
	both := new(http.Protocols)
	both.SetHTTP1(true)
	both.SetUnencryptedHTTP2(true)
	for name, protocols := range map[string]*http.Protocols{"HTTP/1": nil, "HTTP/2": both} {
		server := httptest.NewUnstartedServer(http.NotFoundHandler())
		server.Config.Protocols = protocols
		server.Start()
		defer server.Close()
		c := newClient(t, server.Listener.Addr().String())
		if _, err := c.Status(t.Context()); !errors.Is(err, client.ErrNoPeer) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// Who watches is told that the client was closed, or that the peer does not answer any more.
func TestWatchEnds(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := newMachine(t)
		_, servers, addrs := m.start(1, conch.Config{TTL: time.Hour})
		p, through := m.newProxy(addrs[0])
		var closing sync.WaitGroup
		defer closing.Wait()
		for _, c := range []struct {
			name string
			end  func(*client.Client)
			want error
		}{
			{"the client is closed", func(c *client.Client) { c.Close() }, conch.ErrClosed},
			{"the peer stays out of reach", func(*client.Client) { p.cut(true) }, client.ErrNoPeer},
			{"the peer ends", func(*client.Client) { closing.Go(func() { servers[0].Close() }) }, client.ErrNoPeer},
		} {
			p.cut(false)
			watches := m.dial(client.Config{Addr: through})
			if err := watches.Watch(t.Context(), "", func(view.View) error { c.end(watches); return nil }); !errors.Is(err, c.want) {
				t.Errorf("%s: %v", c.name, err)
			}
		}
	})
}

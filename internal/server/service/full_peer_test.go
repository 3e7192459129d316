package service

import (
	"context"
	"errors"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/client"
	"github.com/conchlock/conch/internal/server/session"
	"github.com/conchlock/conch/internal/sys/env"
	"github.com/conchlock/conch/internal/virtual"
)

// The keep-alives of other programs fill peer a, while b and c have nothing to do. A client
// that knows all three, and holds nothing, asks for a lock that is free.
func TestClientLeavesAFullPeer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		world, listeners := virtual.NewWorld(), make(map[string]*virtual.Listener)
		var full *Server
		for _, name := range []string{"a", "b", "c"} {
			peer, err := world.Join(t.Context(), conch.Config{Name: name, Peers: virtual.Peers(3)})
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { _ = peer.Close() })
			s, _ := serveInMemory(t, peer, func(cfg *session.Config) {
				if name == "a" { // A keep-alive waits so long behind the others.
					cfg.AwaitNetwork = func() { <-time.After(300 * time.Millisecond) }
				}
			})
			listeners[name] = virtual.NewListener()
			if s.Serve(listeners[name]); name == "a" {
				full = s
			}
		}
		busy, stop := context.WithCancel(t.Context())
		others := open(t, full)
		go func() {
			for busy.Err() == nil {
				others.KeepAlive(busy, 0, 0)
				<-time.After(2 * time.Millisecond)
			}
		}()
		<-time.After(10 * time.Second)

		dial := func(ctx context.Context, _, path string) (net.Conn, error) {
			return listeners[strings.TrimPrefix(path, "/")].Dial(ctx)
		}
		type lock func(*conch.Mutex, context.Context, ...conch.Option) (*conch.Hold, error)
		take := func(addr string, lock lock) error {
			c, err := client.Dial(t.Context(), env.On(client.Config{Addr: addr}, env.Client{Clock: world.Now, Dial: dial}))
			if err != nil {
				t.Fatal(err)
			}
			defer c.Close()
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			h, err := lock(c.Mutex("free"), ctx)
			if err != nil {
				return err
			}
			return h.Unlock()
		}
		if err := take("unix:/a", (*conch.Mutex).TryLock); !errors.Is(err, conch.ErrCannotTell) {
			t.Errorf("the full peer alone answers %v", err)
		}
		for name, lock := range map[string]lock{"Lock": (*conch.Mutex).Lock, "TryLock": (*conch.Mutex).TryLock} {
			if err := take("unix:/a,unix:/b,unix:/c", lock); err != nil {
				t.Errorf("%s, with two idle peers among its addresses: %v", name, err)
			}
		}
		stop()
		<-time.After(time.Second)
	})
}

package client_test

import (
	"bytes"
	"context"
	"errors"
	"net"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/client"
	"github.com/conchlock/conch/internal/sys/env"
)

// end ends a hold of lock x through peer a.
func (n *network) end(token conch.Token) error {
	_, err := n.Peer("a").EndHold(n.t.Context(), "x", token, conch.Request{By: "root", Reason: "it hangs"})
	return err
}

// EndHold succeeds only if the hold cannot go on at another peer.
func TestForcedEndSticks(t *testing.T) {
	inNetwork(t, "no majority", func(t *testing.T, n *network) {
		hold := must(n.client("a,b", client.Config{Eager: true}).Mutex("x").Lock(t.Context()))
		n.Cut("a")
		n.drop(time.Hour, "a")
		if err := n.end(hold.Token()); err == nil || !strings.Contains(err.Error(), "no majority") {
			t.Errorf("EndHold: %v", err)
		}
	})
	inNetwork(t, "crash", func(t *testing.T, n *network) {
		hold := must(n.client("a,b", client.Config{Eager: true}).Mutex("x").Lock(t.Context()))
		n.drop(time.Hour, "a")
		check(n.end(hold.Token()))
		n.Crash("a")
		within(t, ttl/2, hold.Context().Done())
	})
}

// The voters tell a forced end from the program's own Release, which was not answered.
func TestUnansweredUnlock(t *testing.T) {
	for name, lock := range map[string]func(*client.Client) *conch.Mutex{
		"writer": func(c *client.Client) *conch.Mutex { return c.Mutex("x") },
		"reader": func(c *client.Client) *conch.Mutex { return c.RWMutex("x").RLocker() },
	} {
		inNetwork(t, name+" ended", func(t *testing.T, n *network) {
			hold := must(lock(n.client("a,b", client.Config{Eager: true})).Lock(t.Context()))
			n.drop(time.Hour, "a")
			check(n.end(hold.Token()))
			if err := hold.Unlock(); !errors.Is(err, conch.ErrLost) {
				t.Errorf("Unlock: %v", err)
			}
		})
		inNetwork(t, name+" unlocked", func(t *testing.T, n *network) {
			hold := must(lock(n.client("a,b", client.Config{Eager: true})).Lock(t.Context()))
			n.mute(time.Second)
			time.AfterFunc(time.Second/2, func() { n.drop(time.Hour, "a") })
			if err := hold.Unlock(); err != nil {
				t.Errorf("Unlock: %v", err)
			}
		})
	}
}

// slowReader delays each answer, so that all other goroutines run while a call is unanswered.
type slowReader struct{ net.Conn }

func (s slowReader) Read(p []byte) (int, error) {
	n, err := s.Conn.Read(p)
	if n > 0 {
		<-time.After(time.Millisecond)
	}
	return n, err
}

// The connection is dead, and all addresses fail while Unlock waits on it. Then a peer is found, and
// Unlock waits for its answer.
func TestUnlockAfterFailedRounds(t *testing.T) {
	inNetwork(t, "forced", func(t *testing.T, n *network) {
		var outage atomic.Bool
		on := env.Client{
			Clock:  n.on.Clock,
			Lookup: func(_ context.Context, host string) ([]string, error) { return []string{host}, nil },
			Dial: func(ctx context.Context, network, addr string) (net.Conn, error) {
				if outage.Load() {
					return nil, syscall.ECONNREFUSED
				}
				conn, err := n.dial(ctx, network, addr)
				return slowReader{conn}, err
			},
		}
		c := must(client.New(env.On(client.Config{Addr: "a:1,b:1", Eager: true}, on)))
		defer c.Close()
		hold := must(c.Mutex("x").Lock(t.Context()))
		n.drop(time.Hour, "a")
		check(n.end(hold.Token()))
		outage.Store(true)
		time.AfterFunc(ttl/2, func() { outage.Store(false) })
		if err := hold.Unlock(); !errors.Is(err, conch.ErrLost) {
			t.Errorf("Unlock returns %v, want ErrLost", err)
		}
	})
}

// Lock does not return a hold that was ended while its grant was lost.
func TestEndBeforeGrantArrives(t *testing.T) {
	inNetwork(t, "repeated", func(t *testing.T, n *network) {
		m := n.client("a", client.Config{}).Mutex("x")
		check(must(m.Lock(t.Context())).Unlock())
		n.mute(time.Second)
		got := waiter(t, m)
		<-time.After(time.Second / 2)
		ended := must(n.Peer("a").EndAnyHold(t.Context(), "x", conch.Request{By: "root", Reason: "it hangs"}))
		n.hangUp()
		if hold := within(t, ttl/2, got); uint64(hold.Token()) == ended.Token {
			t.Error("Lock has returned the ended hold")
		}
	})
}

// dropping loses the next Resume with its connection.
type dropping struct {
	net.Conn
	armed *atomic.Bool
}

func (d dropping) Write(p []byte) (int, error) {
	if bytes.Contains(p, []byte("Locks/Resume")) && d.armed.Swap(false) {
		return len(p), d.Close()
	}
	return d.Conn.Write(p)
}

// A peer that never got the Resume says that it has no such hold. That is not the end of Unlock.
func TestUnlockAfterLostResume(t *testing.T) {
	for name, want := range map[string]error{"lasted": nil, "forced": conch.ErrLost} {
		inNetwork(t, name, func(t *testing.T, n *network) {
			var armed atomic.Bool
			on := env.Client{
				Clock:  n.on.Clock,
				Lookup: func(_ context.Context, host string) ([]string, error) { return []string{host}, nil },
				Dial: func(ctx context.Context, network, addr string) (net.Conn, error) {
					conn, err := n.dial(ctx, network, addr)
					if err != nil {
						return nil, err
					}
					return dropping{conn, &armed}, nil
				},
			}
			c := must(client.New(env.On(client.Config{Addr: "a:1,b:1", Eager: true}, on)))
			defer c.Close()
			hold := must(c.Mutex("x").Lock(t.Context()))
			n.drop(time.Hour, "a")
			if want != nil {
				check(n.end(hold.Token()))
			}
			armed.Store(true)
			if err := hold.Unlock(); !errors.Is(err, want) || armed.Load() {
				t.Errorf("Unlock returns %v, want %v; a Resume was lost: %t", err, want, !armed.Load())
			}
			if want == nil {
				within(t, ttl/10, n.rival())
			}
		})
	}
}

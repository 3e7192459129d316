package client_test

import (
	"context"
	"fmt"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/conchlock/conch/client"
	"github.com/conchlock/conch/internal/sys/env"
	"github.com/conchlock/conch/internal/testkit/longtest"
)

// lagging returns a connection whose answers arrive d later.
func lagging(far net.Conn, d time.Duration) net.Conn {
	program, near := net.Pipe()
	type packet struct {
		at   time.Time
		data []byte
	}
	line := make(chan packet, 4096)
	go func() {
		defer close(line)
		for {
			b := make([]byte, 4096)
			size, err := far.Read(b)
			if err != nil {
				return
			}
			line <- packet{time.Now().Add(d), b[:size]}
		}
	}()
	go func() {
		defer near.Close()
		for p := range line {
			<-time.After(time.Until(p.at))
			_, _ = near.Write(p.data)
		}
	}()
	go func() {
		defer far.Close()
		for b := make([]byte, 4096); ; {
			size, err := near.Read(b)
			if err != nil {
				return
			}
			_, _ = far.Write(b[:size])
		}
	}()
	return program
}

// A peer that answers each step of a handshake slowly must not use up the lease.
func TestCrowdPassesSlowPeer(t *testing.T) {
	longtest.Skip(t)
	for d := 880 * time.Millisecond; d <= time.Second; d += 20 * time.Millisecond {
		inNetwork(t, d.String(), func(t *testing.T, n *network) {
			n.crowd("a")
			dial := func(ctx context.Context, _, addr string) (net.Conn, error) {
				peer := map[string]string{"127.0.0.1:1": "a", "127.0.0.2:1": "b", "127.0.0.3:1": "c"}[addr]
				conn, err := n.dial(ctx, "", peer+":1")
				if err == nil && peer == "b" {
					conn = lagging(conn, d)
				}
				return conn, err
			}
			cfg := client.Config{Addr: "127.0.0.1:1,127.0.0.2:1,127.0.0.3:1", Eager: true}
			c := must(client.New(env.On(cfg, env.Client{Clock: n.on.Clock, Dial: dial})))
			hold := must(c.Mutex("x").Lock(t.Context()))
			<-time.After(ttl)
			n.hang("a")
			lasts(t, hold)
			_ = c.Close()
			<-time.After(ttl) // The last answers leave the slow connection.
		})
	}
}

// Only an idle client is patient with a crowded peer. A waiter gives up a dead connection within a TTL.
func TestCrowdedWaiter(t *testing.T) {
	for phase := range longtest.Pick(1, 5, 5) {
		inNetwork(t, fmt.Sprint("keeps its turn, phase=", phase), func(t *testing.T, n *network) {
			n.crowd("a")
			hold := must(n.Peer("b").Mutex("x").Lock(t.Context()))
			first := waiter(t, n.client("a,b,c", client.Config{}).Mutex("x"))
			<-time.After(ttl + time.Duration(phase)*ttl/5)
			second := n.rival()
			<-time.After(10 * time.Millisecond)
			n.drop(time.Millisecond, "a")
			check(hold.Unlock())
			select {
			case <-first:
			case <-second:
				t.Error("the second waiter went first")
			}
		})
		inNetwork(t, fmt.Sprint("leaves a peer that hangs, phase=", phase), func(t *testing.T, n *network) {
			n.crowd("a")
			c := n.client("a,b,c", client.Config{TTL: time.Minute})
			check(must(c.Mutex("x").Lock(t.Context())).Unlock())
			n.hang("a")
			<-time.After(time.Duration(phase) * ttl)
			within(t, ttl+ttl/2, waiter(t, c.Mutex("y"))) // Its new connection to that peer gets half a TTL.
		})
	}
}

// A name server may give other addresses of the same cluster with each answer.
func TestLookWithRotatingName(t *testing.T) {
	inNetwork(t, "slow peers", func(t *testing.T, n *network) {
		var turn atomic.Int32
		c := must(client.New(env.On(client.Config{Addr: "conch:1"}, env.Client{
			Clock: n.on.Clock,
			Dial: func(ctx context.Context, _, addr string) (net.Conn, error) {
				conn, err := n.dial(ctx, "", addr)
				if err != nil {
					return nil, err
				}
				return lagging(conn, 400*time.Millisecond), nil
			},
			Lookup: func(context.Context, string) ([]string, error) {
				return strings.Split([]string{"a,b", "b,c", "c,a"}[turn.Add(1)%3], ","), nil
			},
		})))
		for range 3 {
			if _, err := c.Status(t.Context()); err != nil {
				t.Error(err)
			}
		}
		check(c.Close())
		<-time.After(ttl) // The last answers leave the slow connections.
	})
}

func lockWithin(t *testing.T, c *client.Client, limit time.Duration) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), limit)
	defer cancel()
	began := time.Now()
	if _, err := c.Mutex("y").Lock(ctx); err != nil {
		t.Errorf("after %s: %v", time.Since(began), err)
	}
}

// One of three peers behind a balancer hangs.
func TestBalancerWithHungPeer(t *testing.T) {
	for hits, limit := range map[int]time.Duration{1: 900 * time.Millisecond, 2: 2 * time.Second, 3: 5 * time.Second} {
		inNetwork(t, fmt.Sprint(hits), func(t *testing.T, n *network) {
			n.hang("a")
			n.steer(hits)
			lockWithin(t, n.client("balancer", client.Config{}), limit)
		})
	}
}

// A proxy accepts connections during an outage. Lock is called after the outage.
func TestLockAfterOutage(t *testing.T) {
	for d := 2 * time.Second; d <= 13*time.Second; d += time.Second {
		inNetwork(t, d.String(), func(t *testing.T, n *network) {
			c := n.client("a", client.Config{})
			check(must(c.Mutex("x").Lock(t.Context())).Unlock())
			n.hang("a")
			<-time.After(d)
			n.drop(0, "a")
			lockWithin(t, c, 2*time.Second)
		})
	}
}

// A proxy accepts connections during an outage. The lock is released 2 s after the outage.
func TestWaiterAfterOutage(t *testing.T) {
	for d := 2 * time.Second; d <= 13*time.Second; d += time.Second {
		inNetwork(t, d.String(), func(t *testing.T, n *network) {
			hold := must(n.Peer("b").Mutex("x").Lock(t.Context()))
			first := waiter(t, n.client("a", client.Config{}).Mutex("x"))
			<-time.After(100 * time.Millisecond)
			second := n.rival()
			n.hang("a")
			<-time.After(d)
			n.drop(0, "a")
			<-time.After(2 * time.Second)
			check(hold.Unlock())
			select {
			case <-first:
			case <-second:
				t.Error("the second waiter went first")
			}
		})
	}
}

// The lookup of one name hangs, while the address of another one changes.
func TestHungLookupDelaysNoOther(t *testing.T) {
	inNetwork(t, "moved", func(t *testing.T, n *network) {
		var peer atomic.Value
		peer.Store("a")
		lookup := func(ctx context.Context, host string) ([]string, error) {
			if host == "hung" {
				<-ctx.Done()
				return nil, ctx.Err()
			}
			return []string{peer.Load().(string)}, nil
		}
		n.drop(time.Hour, "hung")
		c := must(client.New(env.On(client.Config{Addr: "conch:1,hung:1", Eager: true}, env.Client{Clock: n.on.Clock, Dial: n.dial, Lookup: lookup})))
		defer c.Close()
		hold := must(c.Mutex("x").Lock(t.Context()))
		peer.Store("b")
		n.Crash("a")
		lasts(t, hold)
	})
}

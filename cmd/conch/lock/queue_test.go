package lock

import (
	"context"
	"errors"
	"io"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/client"
	"github.com/conchlock/conch/conchtest"
	"github.com/conchlock/conch/internal/hold/nesting"
	"github.com/conchlock/conch/internal/sys/env"
	"github.com/conchlock/conch/internal/testkit/holdkind"
)

// countingConn counts the messages from a peer, and their bytes.
type countingConn struct {
	net.Conn
	reads, bytes *atomic.Int64
}

func (c countingConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	c.reads.Add(1)
	c.bytes.Add(int64(n))
	return n, err
}

func countingClient(t *testing.T, c *conchtest.Cluster, reads, bytes *atomic.Int64) *client.Client {
	t.Helper()
	world := env.Open(c)
	dial := func(ctx context.Context, _, _ string) (net.Conn, error) {
		conn, err := world.DialService(ctx, "a")
		return countingConn{conn, reads, bytes}, err
	}
	remote, err := client.New(env.On(client.Config{Addr: "unix:a"}, env.Client{Clock: world.Now, Dial: dial}))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = remote.Close() })
	return remote
}

// waitAsCommand waits for x as conch lock or conch acquire does outside a terminal.
func waitAsCommand(ctx context.Context, from conch.Locks, command string, flags []string) error {
	p, err := parse(ctx, io.Discard, "x", flags)
	if err != nil {
		return err
	}

	c := p.contend(from)
	if command == "acquire" {
		return detached{c, time.Minute}.awaitReservation(ctx, from.Mutex("x"), "somebody")
	}
	_, err = c.acquire(ctx)
	return err
}

// A command hears of other waiters only if it may be waiting for a hold around it.
func TestWaiterIsNotSentTheQueue(t *testing.T) {
	for _, line := range []string{"lock", "lock --once k", "acquire"} {
		for around, watches := range map[string]bool{"": false, "1 1 y": false, "1 1 x": true} {
			t.Run(line+"/"+around, func(t *testing.T) {
				t.Setenv(nesting.HoldsEnv, around)
				holdkind.Virtual(t, func(t *testing.T, kind holdkind.Kind) {
					c := holdkind.Lease.Cluster(t, 1) // It offers conch acquire, too.
					m := kind.Mutex(t, c.Peer("a"), "x")
					if _, err := m.Lock(t.Context()); err != nil {
						t.Fatal(err)
					}
					ctx, cancel := context.WithCancel(t.Context())
					const changes = 30
					var reads atomic.Int64
					during := make(chan int64, 1)
					go func() {
						defer cancel()
						<-time.After(time.Second)
						reads.Store(0)
						for range changes {
							// Without a limit, these callers would watch for the hold around them, too.
							go func() { _, _ = m.Lock(ctx, conch.WithWait(time.Hour)) }()
							<-time.After(100 * time.Millisecond)
						}
						during <- reads.Load()
					}()
					words := strings.Fields(line)
					err := waitAsCommand(ctx, countingClient(t, c, &reads, new(atomic.Int64)), words[0], append(words[1:], kind.Flags()...))
					const keepAlives = 5 // at most, in those three seconds
					if n := <-during; !errors.Is(err, context.Canceled) || watches && n < changes || !watches && n > keepAlives {
						t.Errorf("the command has read %d messages during %d changes of the queue: %v", n, changes, err)
					}
				})
			})
		}
	}
}

func TestQueuedAcquireCostsTheSameInAnyQueue(t *testing.T) {
	bytesBehind := func(waiters int) (during int64) {
		synctest.Test(t, func(t *testing.T) {
			c := holdkind.Lease.Cluster(t, 1)
			holdkind.Step.Mutex(t, c.Peer("a"), "x")
			for range waiters {
				go func() { _, _ = c.Peer("a").Mutex("x").Lock(t.Context()) }()
			}
			var bytes atomic.Int64
			remote := countingClient(t, c, new(atomic.Int64), &bytes)
			go func() { _ = waitAsCommand(t.Context(), remote, "acquire", nil) }()
			<-time.After(time.Second)
			bytes.Store(0)
			<-time.After(time.Minute)
			during = bytes.Load()
		})
		return during
	}
	if short, long := bytesBehind(1), bytesBehind(60); short == 0 || long > short*11/10 {
		t.Errorf("in a minute, the command has read %d bytes behind 1 waiter, and %d behind 60", short, long)
	}
}

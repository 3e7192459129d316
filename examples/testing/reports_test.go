package reports_test

import (
	"context"
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/client"
	"github.com/conchlock/conch/conchtest"
	reports "github.com/conchlock/conch/examples/testing"
)

func TestJobLosesItsLock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster := conchtest.New(t, 3)
		time.AfterFunc(time.Second, func() { cluster.Cut("a") })
		err := reports.Write(t.Context(), cluster.Peer("a"))
		if !errors.Is(err, conch.ErrLost) {
			t.Errorf("got %v, want ErrLost", err)
		}
	})
}

// ttl is long because these tests let a day pass, and each heartbeat takes real time.
const ttl = 10 * time.Minute

// bothWays runs a test twice: with programs that are peers a and b, and with programs
// that are their clients.
func bothWays(t *testing.T, test func(t *testing.T, cluster *conchtest.Cluster, a, b conch.Locks)) {
	for _, way := range []string{"peer", "client"} {
		t.Run(way, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				cluster := conchtest.New(t, 3, func(cfg *conch.Config) { cfg.TTL = ttl })
				if way == "peer" {
					test(t, cluster, cluster.Peer("a"), cluster.Peer("b"))
					return
				}
				long := func(cfg *client.Config) { cfg.TTL = ttl }
				test(t, cluster, cluster.Client("a", long), cluster.Client("b", long))
			})
		})
	}
}

func TestLostJobRunsElsewhere(t *testing.T) {
	bothWays(t, func(t *testing.T, cluster *conchtest.Cluster, a, b conch.Locks) {
		time.AfterFunc(time.Minute, func() { cluster.Cut("a") })
		if err := reports.Write(t.Context(), a); !errors.Is(err, conch.ErrLost) {
			t.Errorf("at a: got %v, want ErrLost", err)
		}
		if err := reports.Write(t.Context(), b); err != nil {
			t.Errorf("at b: %v", err)
		}
	})
}

func TestLeaderChanges(t *testing.T) {
	bothWays(t, func(t *testing.T, cluster *conchtest.Cluster, a, b conch.Locks) {
		ctx, cancel := context.WithCancel(t.Context())
		var servers sync.WaitGroup
		defer servers.Wait()
		defer cancel()
		serve := func(locks conch.Locks, addr string) {
			servers.Go(func() {
				if err := reports.Serve(ctx, locks, addr); ctx.Err() == nil {
					t.Errorf("%s is no longer a candidate: %v", addr, err)
				}
			})
		}
		wantLeader := func(addr string) {
			t.Helper()
			time.Sleep(2 * ttl)
			if leader, err := cluster.Peer("c").Leader(ctx, "server"); err != nil || leader.Note != addr {
				t.Fatalf("the server is at %q, %v; want %q", leader.Note, err, addr)
			}
		}

		serve(a, "a:80")
		wantLeader("a:80")
		serve(b, "b:80")
		cluster.Cut("a")
		wantLeader("b:80")
		cluster.Heal()
		cluster.Cut("b")
		wantLeader("a:80")
	})
}

func TestOncePerDay(t *testing.T) {
	bothWays(t, func(t *testing.T, cluster *conchtest.Cluster, a, b conch.Locks) {
		if err := reports.Write(t.Context(), a); err != nil {
			t.Fatal(err)
		}
		cluster.Crash("a")
		cluster.Restart("a")
		if err := reports.Write(t.Context(), b); !errors.Is(err, conch.ErrDone) {
			t.Errorf("on the same day: got %v, want ErrDone", err)
		}
		time.Sleep(23 * time.Hour)
		if err := reports.Write(t.Context(), b); err != nil {
			t.Errorf("on the next day: %v", err)
		}
	})
}

package conchtest_test

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/algo/roster"
	"github.com/conchlock/conch/client"
	"github.com/conchlock/conch/conchtest"
)

// bothWays runs f on a cluster of three, once through its peers and once through clients.
func bothWays(t *testing.T, f func(t *testing.T, c *conchtest.Cluster, at func(name string) conch.Locks)) {
	t.Parallel()
	for _, way := range []string{"peer", "client"} {
		t.Run(way, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := conchtest.New(t, 3)
				f(t, c, func(name string) conch.Locks {
					if way == "peer" {
						return c.Peer(name)
					}
					return c.Client(name)
				})
			})
		})
	}
}

// lock takes the lock x, and also returns how long that took.
func lock(t *testing.T, locks conch.Locks) (*conch.Hold, time.Duration) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	began := time.Now()
	hold, err := locks.Mutex("x").Lock(ctx)
	if err != nil {
		t.Fatal(err)
	}
	return hold, time.Since(began)
}

// takeOver checks that next gets the lock only after the lease of old has ended.
func takeOver(t *testing.T, old *conch.Hold, next conch.Locks) {
	t.Helper()
	hold, waited := lock(t, next)
	if cause := context.Cause(old.Context()); !errors.Is(cause, conch.ErrLost) {
		t.Errorf("the old hold has the cause %v, want ErrLost", cause)
	}
	if hold.Token() <= old.Token() || waited < conch.DefaultTTL/2 {
		t.Errorf("token %d follows %d after %s", hold.Token(), old.Token(), waited)
	}
	if err := hold.Unlock(); err != nil {
		t.Error(err)
	}
}

func TestCutAndHeal(t *testing.T) {
	bothWays(t, func(t *testing.T, c *conchtest.Cluster, at func(string) conch.Locks) {
		a := at("a")
		hold, _ := lock(t, a)
		c.Cut("a")
		takeOver(t, hold, at("b"))
		c.Heal("a")
		lock(t, a)
	})
}

func TestCutGroup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := conchtest.New(t, 5)
		wantReady := func(want string) {
			t.Helper()
			c.Settle()
			got := ""
			for _, peer := range c.Peers() {
				if peer.Ready() == nil {
					got += peer.Name()
				}
			}
			if got != want {
				t.Errorf("ready are %q, want %q", got, want)
			}
		}
		c.Cut("a", "b", "c")
		wantReady("abc")
		c.Restart("d")
		wantReady("abc")
		c.Cut("a")
		wantReady("")
		c.Heal()
		wantReady("abcde")
	})
}

func TestViewsRespectCuts(t *testing.T) {
	bothWays(t, func(t *testing.T, c *conchtest.Cluster, at func(string) conch.Locks) {
		hold, _ := lock(t, at("a"))
		b, why := at("b"), conch.Request{By: "test", Reason: "test"}
		c.Cut("a")
		if v, err := b.Look(t.Context(), "x"); err != nil || len(v.Silent) != 1 || v.Lock("x").Holder != nil {
			t.Errorf("across the cut, b sees %+v, %v", v, err)
		}
		if _, err := b.EndHold(t.Context(), "x", hold.Token(), why); !errors.Is(err, conch.ErrSilent) {
			t.Errorf("EndHold across the cut: got %v, want ErrSilent", err)
		}
		c.Heal()
		c.Settle()
		if h, err := b.Leader(t.Context(), "x"); err != nil || h.Peer != "a" || h.Ended != "" {
			t.Errorf("after Heal, b sees %+v, %v", h, err)
		}
	})
}

func TestCrashReleasesNothing(t *testing.T) {
	bothWays(t, func(t *testing.T, c *conchtest.Cluster, at func(string) conch.Locks) {
		hold, _ := lock(t, at("a"))
		c.Crash("a")
		if c.Restart("a").Status().Abstains == 0 {
			t.Error("the peer votes at once after a crash")
		}
		takeOver(t, hold, at("b"))
	})
}

func TestStopReleases(t *testing.T) {
	bothWays(t, func(t *testing.T, c *conchtest.Cluster, at func(string) conch.Locks) {
		holder := at("a")
		hold, _ := lock(t, holder)
		c.Stop("a")
		_, remote := holder.(*client.Client)
		if lives := hold.Context().Err() == nil; lives != remote {
			t.Errorf("the hold outlives its peer: %t, want %t", lives, remote)
		}
		if remote { // Its hold has nowhere to move to.
			takeOver(t, hold, at("b"))
		} else if _, waited := lock(t, at("b")); waited > time.Second {
			t.Errorf("the next holder waited for %s", waited)
		}
		if d := c.Restart("a").Status().Abstains; d != 0 {
			t.Errorf("the peer abstains for %s after an orderly stop", d)
		}
	})
}

func TestStateSurvivesRestart(t *testing.T) {
	bothWays(t, func(t *testing.T, c *conchtest.Cluster, at func(string) conch.Locks) {
		last, _ := lock(t, at("a"))
		if err := last.SetNote(t.Context(), []byte("kept")); err != nil {
			t.Fatal(err)
		}
		for _, end := range []func(string){c.Crash, c.Stop} {
			for _, peer := range c.Peers() {
				end(peer.Name())
			}
			<-last.Context().Done() // A client would otherwise resume its hold.
			for _, peer := range c.Peers() {
				c.Restart(peer.Name())
			}
			hold, _ := lock(t, at("b"))
			if note, err := hold.Note(t.Context()); err != nil || string(note) != "kept" || hold.Token() <= last.Token() {
				t.Errorf("token %d follows %d, with note %q, %v", hold.Token(), last.Token(), note, err)
			}
			last = hold
		}
	})
}

func TestClientReconnects(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := conchtest.New(t, 3)
		remote := c.Client("a")
		hold, _ := lock(t, remote)
		c.CutClient(remote)
		takeOver(t, hold, c.Client("a"))
		c.HealClient(remote)
		lock(t, remote)
		c.Crash("a")
		if err := remote.Ready(t.Context()); !errors.Is(err, client.ErrNoPeer) {
			t.Errorf("after the crash: got %v, want ErrNoPeer", err)
		}
		c.Restart("a")
		lock(t, remote)
	})
}

func TestEveryAlgorithmRestarts(t *testing.T) {
	for _, algorithm := range roster.Names() {
		t.Run(algorithm, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := conchtest.New(t, 3, func(cfg *conch.Config) { cfg.Algorithm = algorithm })
				hold, _ := lock(t, c.Peer("a"))
				c.Crash("a")
				c.Restart("a")
				if next, _ := lock(t, c.Peer("b")); next.Token() <= hold.Token() {
					t.Errorf("token %d follows %d", next.Token(), hold.Token())
				}
			})
		})
	}
}

func TestRealTime(t *testing.T) {
	c := conchtest.New(t, 3, func(cfg *conch.Config) { cfg.TTL = time.Minute })
	hold, _ := lock(t, c.Client("a"))
	if h, err := c.Peer("a").Leader(t.Context(), "x"); err != nil || h.Token != uint64(hold.Token()) {
		t.Errorf("the holder is %+v, %v", h, err)
	}
}

// fatalRecorder records a call of Fatalf instead of failing the test.
type fatalRecorder struct {
	testing.TB
	message string
}

func (r *fatalRecorder) Fatalf(format string, args ...any) {
	r.message = fmt.Sprintf(format, args...)
	runtime.Goexit()
}

func TestMisuse(t *testing.T) {
	for want, misuse := range map[string]func(testing.TB){
		"1 to 26 peers":           func(t testing.TB) { conchtest.New(t, 0) },
		"the peers are a, b":      func(t testing.TB) { conchtest.New(t, 2).Crash("c") },
		"at least one peer":       func(t testing.TB) { conchtest.New(t, 2).Cut() },
		"Config.TTL":              func(t testing.TB) { conchtest.New(t, 2, func(c *conch.Config) { c.TTL = 1 }) },
		"leave Name":              func(t testing.TB) { conchtest.New(t, 2, func(c *conch.Config) { c.Name = "x" }) },
		"not connected to b":      func(t testing.TB) { conchtest.New(t, 2, func(c *conch.Config) { c.Cluster = c.Name }) },
		"leave Addr":              func(t testing.TB) { conchtest.New(t, 1).Client("a", func(c *client.Config) { c.Addr = "" }) },
		"not one of this cluster": func(t testing.TB) { conchtest.New(t, 1).CutClient(nil) },
	} {
		synctest.Test(t, func(t *testing.T) {
			r := &fatalRecorder{TB: t}
			var done sync.WaitGroup
			done.Go(func() { misuse(r) })
			done.Wait()
			if !strings.Contains(r.message, want) {
				t.Errorf("got %q, want a message with %q", r.message, want)
			}
		})
	}
}

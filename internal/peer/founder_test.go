package peer_test

import (
	"errors"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/peer/state"
	"github.com/conchlock/conch/internal/virtual"
)

// founded gives a peer a new directory, as conch voters init does.
func founded(t *testing.T) func(*conch.Config) {
	return func(cfg *conch.Config) {
		cfg.Dir = t.TempDir()
		if err := state.Found(cfg.Dir, algo.PeerName(cfg.Name), time.Now()); err != nil {
			t.Fatal(err)
		}
	}
}

func TestSecondInitIsRefused(t *testing.T) {
	for what, tc := range map[string]struct {
		changes []string
		lists   string
	}{
		"in version 0":                {nil, "abc"},
		"after a change":              {[]string{"abcD"}, "abc"},
		"once it was the only voter":  {[]string{"abcD"}, "a"},
		"even if its vote has passed": {[]string{"Abc"}, "a"},
	} {
		t.Run(what, func(t *testing.T) {
			run(t, func(c *cluster) {
				c.become("a", tc.changes...)
				hold := c.hold("b")
				c.crash("a")
				pass(time.Minute)
				c.configure("a", tc.lists, founded(c.t))
				for range 2 { // A service manager starts it again.
					peer, err := c.Join(c.t.Context(), c.configs["a"])
					if err == nil {
						_ = peer.Close()
					}
					if wrong, ok := errors.AsType[*conch.ConfigError](err); !ok || wrong.Field != "Dir" || !strings.Contains(err.Error(), "conch voters replace a a") {
						c.t.Fatalf("got %v", err)
					}
				}
				c.install("a", "abc")
				pass(3 * ttl)
				must(c.peers["b"].ChangeVoters(c.t.Context(), conch.Change{Remove: "a", Add: "a"}, byOperator, nil))
				if err := hold.Unlock(); err != nil || !c.enter(c.peers["a"]) {
					c.t.Errorf("after the repair: %v, %v", err, c.peers["a"].Ready())
				}
			})
		})
	}
}

// The numbers of a new directory come from the wall clock, which may be behind after a reinstallation.
func TestSecondInitWithSlowClock(t *testing.T) {
	run(t, func(c *cluster) {
		c.crash("a")
		c.start("a")
		pass(3 * ttl)
		c.crash("a")
		pass(time.Minute)
		c.configure("a", "abc", func(cfg *conch.Config) {
			cfg.Dir = t.TempDir()
			if err := state.Found(cfg.Dir, "a", time.Unix(0, 0)); err != nil {
				c.t.Fatal(err)
			}
		})
		peer, err := c.Join(c.t.Context(), c.configs["a"])
		if err == nil {
			_ = peer.Close()
		}
		if err == nil || !strings.Contains(err.Error(), "conch voters replace a a") {
			c.t.Errorf("got %v", err)
		}
	})
}

// A service manager starts a wiped voter before anybody can run conch voters init. After that, the
// others know only incarnations of the new directory.
func TestSecondInitAfterAStart(t *testing.T) {
	for _, cutAtFirst := range []bool{false, true} {
		run(t, func(c *cluster) {
			dir := c.t.TempDir()
			c.crash("a")
			pass(time.Minute)
			c.configure("a", "abc", func(cfg *conch.Config) { cfg.Dir = dir })
			for _, cut := range []bool{cutAtFirst, false} {
				c.cut("a", "bc", cut)
				c.start("a")
				pass(5 * ttl)
			}
			c.stop("a")
			must(0, state.Found(dir, "a", time.Now()))
			peer, err := c.Join(c.t.Context(), c.configs["a"])
			if err == nil {
				_ = peer.Close()
			}
			if err == nil || !strings.Contains(err.Error(), "conch voters replace a a") {
				c.t.Errorf("cut off at the first start: %v; got %v", cutAtFirst, err)
			}
		})
	}
}

// Voters that were managed from their first start can become founders one at a time.
func TestFirstInitAfterAStart(t *testing.T) {
	run(t, func(c *cluster) {
		for _, name := range []string{"a", "b", "c"} {
			c.start(name)
			pass(3 * ttl)
			c.stop(name)
			must(0, state.Found(c.configs[name].Dir, algo.PeerName(name), time.Now()))
			c.start(name)
		}
		c.works("abc", "abc")
	}, func(cfg *conch.Config) { cfg.Dir = t.TempDir() })
}

func TestFoundersWaitOnlyForEachOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, began := virtual.NewWorld(), time.Now()
		var peers [3]*conch.Peer
		var configs [3]conch.Config
		var starts sync.WaitGroup
		for i := range peers {
			configs[i] = conch.Config{Name: "abc"[i : i+1], Peers: virtual.Peers(3), Managed: true}
			founded(t)(&configs[i])
			starts.Go(func() { peers[i] = must(w.Join(t.Context(), configs[i])) })
		}
		starts.Wait()
		must(peers[0].Mutex("x").Lock(t.Context()))
		for _, peer := range peers {
			_ = peer.Close()
		}
		defer must(w.Join(t.Context(), configs[0])).Close()
		if took := time.Since(began); took > 3*time.Second {
			t.Errorf("the first lock and a restart took %s", took)
		}
	})
}

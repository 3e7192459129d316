package peer_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/internal/virtual"
	"github.com/conchlock/conch/view"
)

// healthy demands that some peers are ready, and agree on how many failures the cluster survives.
func (c *cluster) healthy(peers string, survives int) {
	c.t.Helper()
	for name := range strings.SplitSeq(peers, "") {
		if h := c.peers[name].Status().Health; !h.Ready || !h.Majority || h.Survives != survives {
			c.t.Errorf("%s is %s; want it to survive %d failures", name, h, survives)
		}
	}
}

// An operator who waits for a wiped voter to be ready does not stop the next one too early.
func TestWipedVoterIsNotReady(t *testing.T) {
	for _, before := range [][]string{nil, {"abc"}} {
		run(t, func(c *cluster) {
			c.become("a", before...)
			c.healthy("abc", 1)
			c.install("b", "abc")
			pass(10 * ttl)
			c.healthy("ac", 0)
			h, err := c.peers["b"].Health(), c.peers["b"].Ready()
			if h.Ready || h.Votes || !h.Majority || err == nil || !strings.Contains(err.Error(), "conch voters replace b b") {
				c.t.Errorf("b has the health %#v, and the error %v", h, err)
			}
			if _, err := c.peers["b"].ChangeVoters(c.t.Context(), conch.Change{Remove: "b", Add: "b"}, byOperator, nil); err != nil {
				c.t.Fatal(err)
			}
			pass(ttl)
			c.healthy("abc", 1)
			c.stop("c")
			c.works("ab", "abc")
			c.healthy("ab", 0)
		})
	}
}

// While a cluster opts in, the voters that have not yet done so judge the others correctly.
func TestHealthWhileOptingIn(t *testing.T) {
	run(t, func(c *cluster) {
		c.configure("b", "abc")
		c.start("b")
		pass(3 * ttl)
		c.healthy("abc", 1)
		c.install("c", "abc")
		pass(3 * ttl)
		c.healthy("ab", 0)
		if got := c.peers["a"].Health().Voters[2].State; got != view.MemberWiped {
			c.t.Errorf("a takes c for %s", got)
		}
	}, func(cfg *conch.Config) { cfg.Managed = false })
}

// A voter that abstains after a crash counts neither at itself nor at the others. The page and
// systemd's status follow WatchPeers, so it has to report the end of that.
func TestAbstentionCountsEverywhere(t *testing.T) {
	for _, watcher := range []string{"a", "b"} {
		run(t, func(c *cluster) {
			c.idle.Store(true)
			c.crash("a")
			c.start("a")
			until := time.Now().Add(c.peers["a"].Status().Abstains)
			pass(ttl / 2)
			c.healthy("bc", 0)
			ctx, cancel := context.WithDeadline(c.t.Context(), until.Add(ttl/100))
			defer cancel()
			errHealthy := errors.New("healthy")
			err := c.peers[watcher].WatchPeers(ctx, func(s conch.Status) error {
				if s.Health.Ready && s.Health.Survives == 1 {
					return errHealthy
				}
				return nil
			})
			if err != errHealthy || time.Now().Before(until) {
				c.t.Errorf("%s gets %v, %s after the end of the abstention", watcher, err, time.Since(until))
			}
		}, func(cfg *conch.Config) { cfg.Managed = false })
	}
}

func TestClusterThatCannotVoteSaysWhy(t *testing.T) {
	run(t, func(c *cluster) {
		c.idle.Store(true)
		for _, name := range []string{"a", "b", "c"} {
			c.stop(name)
		}
		for _, name := range []string{"a", "b", "c"} {
			c.install(name, "abc")
		}
		c.stuck("a", "stop each voter and run conch voters init")
		ctx, cancel := context.WithTimeout(c.t.Context(), ttl)
		defer cancel()
		if _, err := c.peers["a"].Mutex("x").Lock(ctx); err == nil || !strings.Contains(err.Error(), "has no vote") {
			c.t.Errorf("Lock fails with %v", err)
		}
	})
}

func TestRefusedPeerDoesNotAdviseRecovery(t *testing.T) {
	refuses := func(c *cluster, name string) {
		pass(5 * ttl)
		_, err := c.peers[name].ChangeVoters(c.t.Context(), conch.Change{Add: "d", Addr: virtual.Addr("d")}, byOperator, nil)
		if !errors.Is(err, conch.ErrRefusedChange) || strings.Contains(err.Error(), "recover") || !strings.Contains(err.Error(), "at one of its voters") {
			c.t.Errorf("%s answers %v", name, err)
		}
	}
	for _, before := range [][]string{nil, {"abc"}} {
		run(t, func(c *cluster) {
			c.become("a", before...)
			c.install("d", "abcd")
			refuses(c, "d")
		})
	}
	run(t, func(c *cluster) { // This voter is intact, but has a wrong setting.
		c.configure("c", "abc", func(cfg *conch.Config) { cfg.Cluster = "other" })
		c.start("c")
		refuses(c, "c")
	})
}

package peer_test

import (
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/algo/membership"
	"github.com/conchlock/conch/internal/testkit/longtest"
	"github.com/conchlock/conch/internal/virtual"
)

// The whole way from abc to def, with a TTL that grows and shrinks, costs no hold.
func TestAllVotersAreReplaced(t *testing.T) {
	run(t, func(c *cluster) {
		c.install("d", "ad") // It learns of the others from a.
		c.become("a", "abcD")
		hold := c.hold("d")
		c.install("e", "abcde")
		c.install("f", "abcdef")
		c.become("b", "abcdEF", "abcdeF")
		for _, length := range []time.Duration{20 * ttl, ttl / 2} {
			change := c.change("c", "abcdeF")
			change.TTL = algo.Duration(length)
			if err := c.propose("c", change, time.Minute); err != nil {
				c.t.Fatal(err)
			}
			c.works("adf", "abcdeF")
		}
		c.become("a", "abcdef", "Abcdef", "ABcdef", "ABCdef", "def")
		c.works("def", "def")
		c.stuck("a", "no member")
		if c.knows("d", "a") || !c.peers["f"].Status().Voter || c.peers["b"].Status().Voter {
			c.t.Errorf("the status is out of date: %+v", c.peers["d"].Status())
		}
		if err := hold.Unlock(); err != nil {
			c.t.Errorf("the hold has not lasted: %v", err)
		}
		for _, name := range []string{"a", "b", "c", "d", "e", "f"} {
			c.crash(name)
		}
		c.start("d")
		c.start("e")
		if left := c.peers["d"].Status().Abstains; left > 1100*time.Millisecond {
			c.t.Errorf("after a crash, d abstains for %s, although the long leases are over", left)
		}
		c.works("de", "def")
	})
}

// Links on which nothing else is sent stay up when the TTL changes.
func TestHeartbeatsFollowTheTTL(t *testing.T) {
	run(t, func(c *cluster) {
		c.idle.Store(true)
		c.Delay(time.Millisecond, 5*time.Millisecond)
		since := c.peers["b"].Status().Peers[0].Since
		for _, length := range []time.Duration{20 * ttl, ttl / 2} {
			change := c.change("a", "abc")
			change.TTL = algo.Duration(length)
			if err := c.propose("a", change, time.Minute); err != nil {
				c.t.Fatal(err)
			}
			pass(20 * ttl)
			if s := c.peers["b"].Status(); s.TTL != length || s.Peers[0].Since != since {
				c.t.Errorf("the TTL is %s, want %s; the link to a is up since %s, want %s", s.TTL, length, s.Peers[0].Since, since)
			}
		}
	})
}

// A voter that is only written into the lists of a managed cluster would never get its vote.
func TestFoundersKeepTheirVoters(t *testing.T) {
	run(t, func(c *cluster) {
		c.stop("a")
		c.configure("a", "abd")
		_, err := c.Join(c.t.Context(), c.configs["a"])
		if wrong, ok := errors.AsType[*conch.ConfigError](err); !ok || wrong.Field != "Voters" {
			c.t.Errorf("got %v", err)
		}
	})
}

func TestTwoOperators(t *testing.T) {
	run(t, func(c *cluster) {
		c.Delay(time.Millisecond, 20*time.Millisecond)
		for range 10 {
			var errs [2]error
			var both sync.WaitGroup
			wants := [2]string{"Abc", "abC"}
			changes := [2]membership.Change{c.change("a", wants[0]), c.change("c", wants[1])}
			for i, at := range []string{"a", "c"} {
				both.Go(func() { errs[i] = c.propose(at, changes[i], time.Minute) })
			}
			both.Wait()
			winner := 0
			if errs[0] != nil {
				winner = 1
			}
			if errs[winner] != nil || !errors.Is(errs[1-winner], membership.ErrSuperseded) {
				c.t.Fatalf("got %v", errs)
			}
			c.works("b", wants[winner])
			c.become("b", "abc")
		}
	})
}

// Each message takes 10 ms, so the crashes fall between all steps of a change.
func TestKilledAtEachStep(t *testing.T) {
	longtest.Skip(t)
	for _, victim := range []string{"a", "b", "ab", "d"} {
		for after := 5 * time.Millisecond; after < 60*time.Millisecond; after += 10 * time.Millisecond {
			t.Run(fmt.Sprint(victim, " after ", after), func(t *testing.T) {
				run(t, func(c *cluster) {
					c.install("d", "abcd")
					c.become("a", "abcD")
					pass(3 * ttl)
					c.Delay(10*time.Millisecond, 10*time.Millisecond)
					ended, at, change := make(chan error), c.node("a"), c.change("a", "abcd")
					go func() {
						_, err := at.Agreement.Propose(c.t.Context(), change)
						ended <- err
					}()
					pass(after)
					for name := range strings.SplitSeq(victim, "") {
						c.crash(name)
						c.start(name)
					}
					if err := <-ended; err != nil && !errors.Is(err, membership.ErrUndecided) {
						c.t.Fatal(err)
					}
					pass(ttl)
					if err := c.propose("c", change, time.Minute); err != nil && !errors.Is(err, membership.ErrSuperseded) {
						c.t.Fatal(err)
					}
					c.works("abcd", "abcd")
				})
			})
		}
	}
}

func TestRemovedVotersComeBack(t *testing.T) {
	run(t, func(c *cluster) {
		c.install("d", "abcd")
		c.install("e", "abcde")
		c.become("a", "abcDE")
		c.crash("c")
		c.become("a", "abDE", "abdE", "abde")
		c.crash("b")
		c.become("a", "ade")
		c.cut("bc", "ade", true)
		c.start("b")
		c.start("c")
		c.stuck("b", "voters are up") // b and c are a majority of the version that c knows.
		c.cut("bc", "ade", false)
		c.stuck("b", "no member")
		c.stuck("c", "no member")
		c.become("d", "aCde", "acde")
		c.crash("a")
		c.works("cde", "acde")
	})
}

func TestWipedVoter(t *testing.T) {
	for _, before := range [][]string{nil, {"abc"}} {
		run(t, func(c *cluster) {
			c.become("a", before...)
			c.install("b", "abc")
			c.works("abc", "abc") // It serves programs all the same.
			c.stop("c")
			c.stuck("a", "conch voters replace b b")
			if err := c.propose("a", c.change("a", "ab"), 5*ttl); !errors.Is(err, membership.ErrRefused) {
				c.t.Fatalf("a change with the answer of the wiped voter: %v", err)
			}
			c.start("c")
			c.become("b", "aBc", "abc")
			pass(2 * ttl)
			c.stop("c")
			c.works("ab", "abc")
		})
	}
}

// The voters go from abc to ad while c is away. Then b is wiped, and meets only c.
func TestWipedVoterMeetsOneThatWasAway(t *testing.T) {
	run(t, func(c *cluster) {
		c.stop("c")
		c.install("d", "abcd")
		c.become("a", "abD", "abd")
		c.cut("bc", "ad", true)
		c.install("b", "abc")
		c.start("c")
		c.stuck("c", "its directory is new")
		c.works("ad", "abd")
	})
}

func TestMissedChanges(t *testing.T) {
	for _, lists := range []string{"abc", "ce"} {
		run(t, func(c *cluster) {
			c.install("d", "abcd")
			c.install("e", "abcde")
			c.become("a", "abc")
			c.crash("c")
			c.become("a", "abcDE", "abcdE", "abcde", "bcde")
			if lists == "ce" { // All that it knows are replaced, so it needs a new address.
				c.become("d", "cde")
				c.stop("a")
				c.stop("b")
			} else {
				c.become("d", "Bcde")
			}
			c.configure("c", lists)
			c.start("c")
			c.works("c", c.members("d"))
			c.crash("d")
			c.works("ce", c.members("d"))
		})
	}
}

// Of all the peers that d knows, only e is left, and neither has a vote.
func TestMissedChangesWithoutVote(t *testing.T) {
	run(t, func(c *cluster) {
		c.install("d", "ade")
		c.install("e", "ae")
		c.become("a", "abcDE")
		c.stop("d")
		c.install("f", "af")
		c.become("a", "abDEF", "aDEF", "aDEf", "DEf")
		for _, name := range []string{"a", "b", "c"} {
			c.stop(name)
		}
		c.start("d")
		c.works("d", "DEf")
	})
}

func TestVoterWithoutTheSetting(t *testing.T) {
	run(t, func(c *cluster) {
		c.become("a", "abc")
		c.stuck("c", "c is not managed")
		c.works("ab", "abc")
		c.configure("c", "abc")
		c.start("c")
		c.crash("a")
		c.works("bc", "abc")

		c.stop("c")
		cfg := c.configs["c"]
		cfg.Managed = false
		_, err := c.Join(c.t.Context(), cfg)
		if wrong, ok := errors.AsType[*conch.ConfigError](err); !ok || wrong.Field != "Managed" {
			c.t.Errorf("a managed directory starts without the setting: %v", err)
		}
	}, func(cfg *conch.Config) { cfg.Managed = cfg.Name != "c" })
}

// A peer without a vote needs no setting to follow, and never casts the vote of its name.
func TestPeerWithoutTheSettingFollows(t *testing.T) {
	run(t, func(c *cluster) {
		unmanaged := func(cfg *conch.Config) { cfg.Managed, cfg.Voters = false, []string{"a"} }
		c.install("d", "ad", unmanaged)
		c.become("a", "abcD")
		c.works("d", "abcD")
		if err := c.propose("a", c.change("a", "abcd"), 5*ttl); !errors.Is(err, membership.ErrRefused) {
			c.t.Errorf("d gets a vote: %v", err)
		}
		c.install("b", "abc", unmanaged)
		c.works("b", "abcD")
		c.stop("c")
		c.stuck("a", "conch voters replace b b")
	})
}

func TestFullDisk(t *testing.T) {
	run(t, func(c *cluster) {
		c.SetFull("b", true)
		c.SetFull("c", true)
		err := c.propose("a", c.change("a", "abC"), 5*ttl)
		if !errors.Is(err, membership.ErrRefused) || !strings.Contains(err.Error(), "no answer from b, c") {
			c.t.Fatal(err)
		}
		for _, at := range []string{"a", "b", "c"} { // Locks go on, though notes cannot be stored.
			if members, err := c.members(at), c.hold(at).Unlock(); members != "abc" || err != nil {
				c.t.Fatalf("%s has the members %s, and its hold ends with %v", at, members, err)
			}
		}
		c.SetFull("b", false)
		c.works("abc", "abc")
		c.become("a", "abC")
		if err := c.peers["c"].Err(); err == nil || !strings.Contains(err.Error(), "keep version 1") {
			c.t.Fatalf("c cannot keep the version, and goes on: %v", err)
		}
		c.SetFull("c", false)
		c.start("c")
		c.works("abc", "abC")
	})
}

// A voter that crashes soon after the TTL has changed waits for the longer one.
func TestCrashAfterNewTTL(t *testing.T) {
	run(t, func(c *cluster) {
		for _, length := range []time.Duration{10 * ttl, ttl} {
			change := c.change("a", "abc")
			change.TTL = algo.Duration(length)
			if err := c.propose("a", change, time.Minute); err != nil {
				c.t.Fatal(err)
			}
			pass(3 * ttl)
			c.crash("a")
			c.start("a")
			if left := c.peers["a"].Status().Abstains; left < 10*ttl {
				c.t.Errorf("with a TTL of %s, a abstains only for %s", length, left)
			}
		}
	})
}

func TestAddresses(t *testing.T) {
	run(t, func(c *cluster) {
		c.install("d", "abcd")
		change := c.change("a", "abcD")
		change.Members[1].Addr, change.Members[3].Addr = virtual.Addr("typo"), virtual.Addr("c")
		if err := c.propose("a", change, time.Minute); err != nil {
			c.t.Fatal(err)
		}
		c.start("a")
		c.stop("c")
		c.works("ab", "abcD") // a finds b where its own list says.
		err := c.propose("a", c.change("a", "abcd"), 5*ttl)
		if !errors.Is(err, membership.ErrRefused) || !strings.Contains(err.Error(), "d has to answer") {
			c.t.Fatal(err)
		}
		c.become("a", "abcD", "abcd")
		c.works("abd", "abcd")
	})
}

// A new peer whose list leads to a cluster that has not asked for it stays out of that cluster.
func TestNoMemberIsNotDrawnIn(t *testing.T) {
	run(t, func(c *cluster) {
		c.become("a", "abc")
		c.install("d", "ad")
		c.stuck("d", "no member")
		if got := c.members("d"); got != "ad" {
			c.t.Errorf("d has adopted %s", got)
		}
	})
}

package peer_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/internal/testkit/longtest"
)

// holdAt takes a lock at each of some peers, and returns a function that demands that none was lost.
func (f *fleet) holdAt(peers string) (check func()) {
	holds := map[string]*conch.Hold{}
	for name := range strings.SplitSeq(peers, "") {
		holds[name] = must(f.peers[name].Mutex("job at " + name).Lock(f.t.Context()))
	}
	return func() {
		f.t.Helper()
		for name, hold := range holds {
			if err := context.Cause(hold.Context()); err != nil {
				f.t.Errorf("the job at %s has lost its lock: %v", name, err)
			}
		}
	}
}

// timeStop stops a peer, and returns how long that takes.
func (f *fleet) timeStop(name string) time.Duration {
	began := time.Now()
	f.stop(name)
	return time.Since(began)
}

func TestBrokenLinksCostNoHold(t *testing.T) {
	longtest.Skip(t)
	for _, links := range []string{"ac", "ac bd"} {
		invited(t, quick(), "bcd", func(f *fleet) {
			check := f.holdAt("abcd")
			for link := range strings.FieldsSeq(links) {
				f.cut(link[:1], link[1:], true)
			}
			pass(3 * moved)
			check()
			f.works("abcd", "abcD")
		})
	}
}

func TestSecondVoterIsReachedByAll(t *testing.T) {
	invited(t, quick(), "", func(f *fleet) {
		f.cut("b", "c", true)
		f.join("c", func(cfg *conch.Config) { cfg.NoVote = true })
		check := f.holdAt("c")
		f.join("b")
		pass(10 * ttl)
		f.works("abc", "aBC")
		f.warns("a", "held back until c and b can reach each other")
		f.cut("b", "c", false)
		pass(10 * ttl)
		f.works("abc", "abC")
		check()
	})
}

func TestAllMachinesAreReplaced(t *testing.T) {
	longtest.Skip(t)
	for _, ttl := range []time.Duration{time.Second, 15 * time.Second, time.Minute} {
		invited(t, conch.Config{TTL: ttl}, "bcdef", func(f *fleet) {
			pass(5 * ttl)
			if err := f.peers["a"].SetNote(f.t.Context(), "import", 0, []byte("row 4711"), byOperator); err != nil {
				f.t.Fatal(err)
			}
			check := f.holdAt("def")
			for _, name := range []string{"a", "b", "c"} {
				if took := f.timeStop(name); took > max(25*time.Second, 3*ttl) {
					f.t.Errorf("with a TTL of %s, %s took %s to stop", ttl, name, took)
				}
				pass(ttl)
			}
			pass(2 * ttl)
			check()
			if note := must(must(f.peers["f"].Mutex("import").Lock(f.t.Context())).Note(f.t.Context())); string(note) != "row 4711" {
				f.t.Errorf("with a TTL of %s, the note is %q", ttl, note)
			}
		})
	}
}

func TestRebootsChangeNoVote(t *testing.T) {
	invited(t, quick(), "bcd", func(f *fleet) {
		before := f.version("a")
		for name := range strings.SplitSeq("abcd", "") {
			if took := f.timeStop(name); took >= ttl/4 {
				f.t.Errorf("%s took %s to stop", name, took)
			}
			pass(2 * ttl)
			f.start(name)
			pass(ttl / 2)
		}
		if f.works("abcd", "abcD"); f.version("a") != before {
			f.t.Errorf("the version has risen from %d to %d", before, f.version("a"))
		}
	})
}

func TestVotesReturnToALostSite(t *testing.T) {
	longtest.Skip(t)
	invited(t, quick(), "", func(f *fleet) {
		for _, machine := range []string{"a east", "b west", "c north", "d east"} {
			name, site, _ := strings.Cut(machine, " ")
			f.join(name, func(cfg *conch.Config) { cfg.Site = site })
			pass(4 * ttl)
		}
		check := f.holdAt("abd")
		f.crash("c")
		pass(moved)
		f.works("abd", "abCd")
		f.start("c")
		pass(moved)
		f.works("abcd", "abcD")
		check()
	})
}

func TestNumberOfVotersChanges(t *testing.T) {
	longtest.Skip(t)
	invited(t, quick(), "bcde", func(f *fleet) {
		check := f.holdAt("abcde")
		for _, c := range []struct {
			change  conch.Change
			members string
		}{{conch.Change{Count: 5}, "abcde"}, {conch.Change{Count: 3}, "abcDE"}, {conch.Change{Add: "e"}, "abcde"}} {
			must(f.peers["e"].ChangeVoters(f.t.Context(), c.change, byOperator, nil))
			pass(moved)
			f.works("abcde", c.members)
		}
		check()
	})
}

// A rollout may go on as soon as a machine with a new disk is ready, which is before it has a vote.
func TestStopRightAfterALostDisk(t *testing.T) {
	invited(t, quick(), "bc", func(f *fleet) {
		check := f.holdAt("c")
		f.crash("a")
		f.Wipe("a")
		f.invitation = must(f.peers["b"].Invite(f.t.Context(), conch.Invite{}, byOperator))
		f.join("a")
		for began := time.Now(); f.peers["a"].Ready() != nil && time.Since(began) < 10*ttl; {
			pass(ttl / 50)
		}
		if pass(ttl / 20); f.members("b") != "Abc" { // Its report has reached b by now.
			f.t.Fatalf("the members are %s", f.members("b"))
		}
		f.stop("b")
		f.works("ac", "abc")
		check()
	})
}

// A program may close its peer in one goroutine, and exit in another as soon as Done is closed.
func TestVotesAreSavedBeforeDone(t *testing.T) {
	invited(t, quick(), "bc", func(f *fleet) {
		f.Delay(ttl/100, ttl/100)
		pass(2 * ttl)

		peer := f.peers["a"]
		go func() { _ = peer.Close() }() // The crash may make it fail.
		<-peer.Done()
		f.crash("a")

		f.join("a")
		if left := f.peers["a"].Status().Abstains; left != 0 {
			f.t.Errorf("a abstains for %v, as after a crash", left)
		}
	})
}

// The second voter begins to stop before the third has announced that the first is gone.
func TestShutdownsWithoutAPause(t *testing.T) {
	invited(t, quick(), "bcdef", func(f *fleet) {
		check := f.holdAt("def")
		for _, name := range []string{"a", "b", "c"} {
			f.stop(name)
		}
		pass(2 * ttl)
		check()
		f.works("def", "ABcdeF")
	})
}

// A hand-over takes two versions, however long the TTL is.
func TestShutdownsWithALongTTL(t *testing.T) {
	longtest.Skip(t)
	for _, long := range []time.Duration{20 * time.Second, 5 * time.Minute} {
		invited(t, quick(), "bcdef", func(f *fleet) {
			must(f.peers["a"].ChangeVoters(f.t.Context(), conch.Change{TTL: long}, byOperator, nil))
			pass(3 * long)
			for _, name := range []string{"a", "b", "c"} {
				if took := f.timeStop(name); took > 3*long {
					f.t.Errorf("with the TTL %s, %s has stopped after %s", long, name, took)
				}
			}
			pass(2 * long)
			if err := f.peers["d"].Ready(); err != nil {
				f.t.Errorf("with the TTL %s: %v", long, err)
			}
		})
	}
}

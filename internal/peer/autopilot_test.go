package peer_test

import (
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/internal/testkit/longtest"
	"github.com/conchlock/conch/internal/virtual"
)

const (
	replaceAfter = 40 * time.Second
	// moved is long enough for a voter to be replaced.
	moved = replaceAfter + 10*ttl
)

// fleet is a cluster that machines join by invitation. Its peers compete for a lock only at first,
// and whenever a test says so.
type fleet struct {
	*cluster
	invitation string // reusable

	logMu sync.Mutex
	log   strings.Builder
}

func (f *fleet) Write(b []byte) (int, error) {
	f.logMu.Lock()
	defer f.logMu.Unlock()
	return f.log.Write(b)
}

func (f *fleet) logged() string {
	f.logMu.Lock()
	defer f.logMu.Unlock()
	return f.log.String()
}

// invited runs a test in virtual time, in a cluster that a has founded and the others have joined.
func invited(t *testing.T, founder conch.Config, others string, test func(f *fleet)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		f := &fleet{cluster: &cluster{World: virtual.NewWorld(), t: t, configs: make(map[string]conch.Config), peers: make(map[string]*conch.Peer)}}
		defer func() {
			for name := range f.peers {
				f.stop(name)
			}
			if f.working.Wait(); t.Failed() {
				t.Log(f.logged())
			}
		}()
		founder.Name = "a"
		must(f.Init(t.Context(), founder))
		f.join("a")
		f.invitation = must(f.peers["a"].Invite(t.Context(), conch.Invite{Reusable: true}, byOperator))
		for name := range strings.SplitSeq(others, "") {
			f.join(name)
			pass(4 * ttl)
		}
		f.idle.Store(true)
		test(f)
	})
}

func quick() conch.Config { return conch.Config{TTL: ttl, ReplaceAfter: replaceAfter} }

// join starts a machine with the invitation.
func (f *fleet) join(name string, configure ...func(*conch.Config)) {
	f.t.Helper()
	cfg := conch.Config{Name: name, Invitation: f.invitation}
	cfg.Logger = slog.New(slog.NewTextHandler(f, &slog.HandlerOptions{Level: slog.LevelWarn})).With("at", name)
	for _, change := range configure {
		change(&cfg)
	}
	f.configs[name] = cfg
	f.start(name)
}

func (f *fleet) version(at string) uint64 { return f.node(at).Membership().Configuration.Version }

// warns demands a warning in the health of a peer.
func (f *fleet) warns(at, want string) {
	f.t.Helper()
	if got := strings.Join(f.peers[at].Health().Warnings, "\n"); !strings.Contains(got, want) {
		f.t.Errorf("%s warns %q, want %q", at, got, want)
	}
}

func TestThreeMachinesAreReadyInTime(t *testing.T) {
	invited(t, conch.Config{}, "", func(f *fleet) {
		f.join("b")
		began := time.Now()
		f.join("c")
		ready := func(name string) bool { h := f.peers[name].Health(); return h.Ready && h.Votes && h.Survives == 1 }
		for !(ready("a") && ready("b") && ready("c")) && time.Since(began) < time.Minute {
			pass(ttl / 10)
		}
		if took := time.Since(began); took > 22*time.Second { // The promise is 30 s, on real machines.
			f.t.Errorf("it took %s", took)
		}
		f.works("abc", "abc")
	})
}

// badDay is what happens to the voters abc and the spares d and e, and what is to come of it.
type badDay struct {
	do       func(f *fleet)
	members  string
	versions uint64
}

func playBadDays(t *testing.T, days map[string]badDay) {
	longtest.Skip(t)
	for what, day := range days {
		t.Run(what, func(t *testing.T) {
			t.Parallel()
			invited(t, quick(), "bcde", func(f *fleet) {
				before := f.version("a")
				day.do(f)
				pass(moved)
				f.works("abcde", day.members)
				if got := f.version("a") - before; got != day.versions {
					f.t.Errorf("%d versions, want %d", got, day.versions)
				}
			})
		})
	}
}

func TestBadDays(t *testing.T) {
	playBadDays(t, map[string]badDay{
		"a rolling restart": {func(f *fleet) {
			for _, name := range []string{"a", "b", "c", "b"} {
				f.crash(name)
				pass(replaceAfter * 3 / 4)
				f.start(name)
				pass(4 * ttl)
			}
		}, "abcDE", 0},
		"no side has a majority": {func(f *fleet) {
			f.cut("ad", "bce", true)
			f.cut("be", "c", true)
			pass(moved)
			f.cut("be", "c", false)
			pass(5 * ttl)
			f.cut("ad", "bce", false)
		}, "abcDE", 0},
		"a minority has both spares, which are back first": {func(f *fleet) {
			f.cut("ade", "bc", true)
			pass(moved)
			f.cut("de", "bc", false)
			pass(10 * ttl)
			f.cut("a", "bc", false)
		}, "abcDE", 0},
		"a majority is lost": {func(f *fleet) {
			f.crash("b")
			f.crash("c")
			pass(2 * moved)
			f.stuck("a", "1 of 3 voters are up")
			f.start("b")
			pass(replaceAfter / 2)
			f.start("c")
		}, "abcDE", 0},
		"a dead voter returns": {func(f *fleet) {
			hold := f.hold("b")
			f.idle.Store(false)
			f.crash("c")
			pass(moved)
			f.idle.Store(true)
			f.start("c")
			if err := hold.Unlock(); err != nil || !strings.Contains(f.logged(), `step="c loses its vote" by=autopilot identity="" reason="c has been down for 40s, and the spare d`) {
				f.t.Errorf("the hold is lost, or the change is not logged: %v", err)
			}
		}, "abCdE", 2},
		"two voters cannot see each other": {func(f *fleet) {
			f.cut("b", "c", true)
			pass(3 * moved)
			f.cut("b", "c", false)
		}, "abcDE", 0},
		"a member has its majority only with a voter that is cut off": {func(f *fleet) {
			hold := f.hold("e")
			f.cut("c", "ab", true)
			f.cut("e", "a", true)
			pass(3 * moved)
			f.warns("b", "held back until e and a can reach each other: c loses its vote")
			f.cut("c", "ab", false)
			pass(5 * ttl) // If e reached a before c does, nothing would hold the change back.
			f.cut("e", "a", false)
			if err := hold.Unlock(); err != nil {
				f.t.Error(err)
			}
		}, "abcDE", 0},
	})
}

func TestOperatorOverrulesAutopilot(t *testing.T) {
	playBadDays(t, map[string]badDay{
		"a vote is removed by hand": {func(f *fleet) {
			must(f.peers["a"].ChangeVoters(f.t.Context(), conch.Change{Remove: "c"}, byOperator, nil))
			pass(5 * ttl)
			f.stop("e")
			f.crash("d")
			pass(moved)
			f.start("d")
			f.start("e")
		}, "abCdE", 2},
		"a voter is replaced by hand": {func(f *fleet) {
			f.crash("c")
			pass(ttl)
			must(f.peers["b"].ChangeVoters(f.t.Context(), conch.Change{Remove: "c", Add: "e"}, byOperator, nil))
			f.start("c")
		}, "abCDe", 2},
		"replace-after is off": {func(f *fleet) {
			must(f.peers["d"].ChangeVoters(f.t.Context(), conch.Change{ReplaceAfter: -1}, byOperator, nil))
			f.crash("c")
			pass(moved)
			f.warns("a", "replace-after is off")
			f.start("c")
		}, "abcDE", 1},
	})
}

func TestVoterDiesWithoutASpare(t *testing.T) {
	invited(t, quick(), "bc", func(f *fleet) {
		f.join("d", func(cfg *conch.Config) { cfg.NoVote = true })
		f.crash("c")
		pass(2 * moved)
		f.works("abd", "abcD")
		f.warns("a", "no spare to take the vote of c")
		f.join("e")
		pass(20 * time.Second)
		f.works("abde", "abcDE")
		pass(10 * time.Second)
		f.works("abde", "abCDe")
	})
}

func TestTwoVotersRemain(t *testing.T) {
	invited(t, quick(), "bc", func(f *fleet) {
		hold := f.hold("b")
		must(f.peers["c"].Leave(f.t.Context(), byOperator))
		f.works("ab", "ab")
		pass(2 * moved)
		f.works("ab", "ab")
		f.warns("b", "only 2 of its 3 voters")
		f.join("d")
		f.works("abd", "abd")
		if err := hold.Unlock(); err != nil {
			f.t.Error(err)
		}
	})
}

func TestLeavingVoterHandsOver(t *testing.T) {
	invited(t, quick(), "bcd", func(f *fleet) {
		f.idle.Store(false)
		must(f.peers["a"].Leave(f.t.Context(), byOperator))
		if pass(ttl / 10); f.members("b") != "bcd" {
			f.t.Errorf("the members are %s", f.members("b"))
		}
		f.works("bcd", "bcd")
	})
}

func TestCompromisedMachineMustBeKnown(t *testing.T) {
	invited(t, quick(), "b", func(f *fleet) {
		remove := func(name string, compromised bool) error {
			_, err := f.peers["a"].Remove(f.t.Context(), conch.Removal{Name: name, Compromised: compromised}, byOperator)
			return err
		}
		before := f.version("a")
		if err := remove("typo", true); !errors.Is(err, conch.ErrRefusedChange) || f.version("a") != before {
			f.t.Errorf("a name that was never a member's: %v", err)
		}
		if err := errors.Join(remove("b", false), remove("b", true)); err != nil || f.version("a") != before+2 {
			f.t.Errorf("a former member: %v", err)
		}
	})
}

func TestLostDiskRejoins(t *testing.T) {
	invited(t, quick(), "bc", func(f *fleet) {
		f.idle.Store(false)
		hold := f.hold("b")
		old, _ := f.node("b").Membership().Configuration.Member("a")
		f.crash("a")
		f.Wipe("a")
		f.invitation = must(f.peers["b"].Invite(f.t.Context(), conch.Invite{}, byOperator))
		f.join("a")
		if now, _ := f.node("b").Membership().Configuration.Member("a"); now.Votes || now.Key == old.Key {
			f.t.Errorf("a has rejoined as %+v", now)
		}
		for began := time.Now(); !f.peers["a"].Health().Votes && time.Since(began) < 10*ttl; {
			pass(ttl / 50)
		}
		f.works("abc", "abc")
		if err := hold.Unlock(); err != nil {
			f.t.Error(err)
		}
	})
}

// Machines crash and links break at random. Once all is repaired, the cluster has to reach the
// wanted number of voters, and to stay as it is.
func TestAutopilotComesToRest(t *testing.T) {
	longtest.Skip(t)
	for seed := range uint64(longtest.Rounds(0, 3, 10)) {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			t.Parallel()
			founder := quick()
			founder.VoterCount = 3 + 2*int(seed%3/2)
			invited(t, founder, "bcde", func(f *fleet) {
				r, dead := rand.New(rand.NewPCG(seed, 1)), map[string]bool{}
				pick := func() string { return string(rune('a' + r.IntN(5))) }
				for range 10 {
					switch x, y := pick(), pick(); {
					case dead[x]:
						f.start(x)
						delete(dead, x)
					case r.IntN(2) == 0:
						f.crash(x)
						dead[x] = true
					case x != y:
						f.cut(x, y, r.IntN(3) > 0)
					}
					pass([]time.Duration{ttl, 5 * ttl, replaceAfter + time.Duration(r.IntN(12))*ttl/4, moved}[r.IntN(4)])
				}
				for x := range strings.SplitSeq("abcde", "") {
					if f.cut(x, strings.ReplaceAll("abcde", x, ""), false); dead[x] {
						f.start(x)
					}
				}
				pass(20 * ttl)
				before, members := f.version("a"), f.members("a")
				pass(moved)
				f.works("abcde", members)
				if v := f.node("a").Membership().Configuration.Voters(); len(v) != founder.VoterCount || f.version("a") != before {
					f.t.Errorf("the members have changed from %s to %s", members, f.members("a"))
				}
			})
		})
	}
}

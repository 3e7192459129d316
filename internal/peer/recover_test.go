package peer_test

import (
	"testing"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/peer/state"
)

// runFive runs a test with the voters a to e, of which a and b have real directories. Nobody competes.
func runFive(t *testing.T, test func(c *cluster)) {
	run(t, func(c *cluster) {
		c.idle.Store(true)
		c.install("d", "abcd")
		c.become("a", "abcD", "abcd")
		c.install("e", "abcde")
		c.become("a", "abcdE", "abcde")
		c.works("abcde", "abcde")
		test(c)
	}, func(cfg *conch.Config) {
		if cfg.Name != "c" {
			cfg.Dir = t.TempDir()
			must(0, state.Found(cfg.Dir, algo.PeerName(cfg.Name), time.Now()))
		}
	})
}

// highToken returns a token of a lock without a note, far above the floor of any voter that is stopped.
func (c *cluster) highToken(at string) conch.Token {
	c.t.Helper()
	pass(time.Minute)
	if err := c.node(at).Memos.Raise(c.soon(), algo.Token(time.Now().UnixMicro()), false); err != nil {
		c.t.Fatal(err)
	}
	token := c.hold(at).Token()
	pass(ttl) // All voters that run hear of it.
	return token
}

// recoverAtA crashes all peers, and starts a with what a and b have left.
func (c *cluster) recoverAtA(wall time.Time) {
	c.t.Helper()
	for name := range c.peers {
		c.crash(name)
	}
	plan := must(state.PlanRecovery([]string{c.configs["a"].Dir, c.configs["b"].Dir}, 0, wall))
	must(0, state.Recover(c.configs["a"].Dir, plan.Recovery))
	c.start("a")
	c.works("a", "a")
}

// a has missed the latest notes and tokens, and b knows them. The wall clock is of no help, because it is
// far behind.
func TestRecoveryMergesTheSurvivors(t *testing.T) {
	runFive(t, func(c *cluster) {
		for _, lock := range []string{"at both", "newer at b", "removed"} {
			c.setNote("c", lock, "old")
		}
		pass(ttl)
		c.stop("a")
		c.setNote("c", "newer at b", "new")
		c.setNote("c", "only at b", "new")
		c.setNote("c", "removed", "")
		c.jobRuns("c", "december")
		before := c.highToken("c")
		c.recoverAtA(time.Unix(0, 0))

		if after := c.hold("a").Token(); after <= before {
			t.Errorf("token %d follows %d", after, before)
		}
		for lock, want := range map[string]string{"at both": "old", "newer at b": "new", "only at b": "new", "removed": ""} {
			if note, err := c.peers["a"].Note(c.soon(), lock, 0); err != nil || string(note) != want {
				t.Errorf("lock %q has the note %q, %v; want %q", lock, note, err, want)
			}
		}
		if c.jobRuns("a", "december") {
			t.Error("the job has run a second time")
		}
	})
}

// The voters that are lost have gone on without a and b.
func TestRecoveryOutranksTheLostVoters(t *testing.T) {
	runFive(t, func(c *cluster) {
		c.stop("a")
		c.stop("b")
		before := c.highToken("c")
		pass(time.Minute)
		c.recoverAtA(time.Now())
		if after := c.hold("a").Token(); after <= before {
			t.Errorf("token %d follows %d", after, before)
		}
	})
}

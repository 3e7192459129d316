package peer_test

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/internal/peer/state"
	"github.com/conchlock/conch/internal/virtual"
	"github.com/conchlock/conch/view"
)

var byOperator = conch.Request{By: "operator"}

// leaveUndecided has only a accept that c loses its vote.
func (c *cluster) leaveUndecided() {
	c.t.Helper()
	c.Delay(10*time.Millisecond, 10*time.Millisecond)
	time.AfterFunc(15*time.Millisecond, func() {
		c.SetFull("b", true)
		c.SetFull("c", true)
	})
	ctx, cancel := context.WithTimeout(c.t.Context(), ttl)
	defer cancel()
	if _, err := c.peers["a"].ChangeVoters(ctx, conch.Change{Remove: "c"}, byOperator, nil); !errors.Is(err, conch.ErrUndecided) {
		c.t.Fatalf("got %v", err)
	}
	c.SetFull("b", false)
	c.SetFull("c", false)
}

func TestUndecidedStepKeepsTheMajority(t *testing.T) {
	for _, at := range []string{"a", "c"} {
		run(t, func(c *cluster) {
			c.leaveUndecided()
			c.crash("b")
			pass(2 * ttl)
			_, err := c.peers[at].ChangeVoters(c.t.Context(), conch.Change{Remove: "b", Add: "d", Addr: virtual.Addr("d")}, byOperator, nil)
			if !errors.Is(err, conch.ErrRefusedChange) || !strings.Contains(err.Error(), "undecided (c loses its vote)") {
				c.t.Errorf("got %v", err)
			}
			c.works("ac", "abc")
			c.start("b")
			pass(3 * ttl)
			if v, err := c.peers[at].ChangeVoters(c.t.Context(), conch.Change{Add: "c"}, byOperator, nil); err != nil || v.Undecided {
				c.t.Errorf("got %+v, %v", v, err)
			}
			c.works("abc", "abc")
		})
	}
}

func TestUndecidedStepIsFinishedAndRecorded(t *testing.T) {
	dir := t.TempDir()
	run(t, func(c *cluster) {
		c.leaveUndecided()
		told := ""
		v, err := c.peers["a"].ChangeVoters(c.t.Context(), conch.Change{Add: "c"}, byOperator, func(s view.Step) { told += s.Text + "\n" })
		if err != nil || v.Undecided || !strings.Contains(told, "c loses its vote") {
			c.t.Errorf("got %+v, %v after %q", v, err, told)
		}
		c.works("abc", "abc")
		const want = `"event":"voters found in force","version":1,"step":"another change came first: c loses its vote","voters":["a","b"],"ttl":"1s","by":""}`
		if log, err := os.ReadFile(filepath.Join(dir, "audit.log")); !strings.Contains(string(log), want) {
			c.t.Errorf("want %s in:\n%s%v", want, log, err)
		}
	}, func(cfg *conch.Config) {
		if cfg.Name == "a" {
			cfg.Dir = dir
			if err := state.Found(dir, "a", time.Now()); err != nil {
				t.Error(err)
			}
		}
	})
}

func TestRepeatedStepStaysUndecided(t *testing.T) {
	run(t, func(c *cluster) {
		c.leaveUndecided()
		c.SetFull("b", true)
		c.SetFull("c", true)
		_, err := c.peers["a"].ChangeVoters(c.t.Context(), conch.Change{Remove: "c"}, byOperator, nil)
		if !errors.Is(err, conch.ErrUndecided) || !strings.Contains(err.Error(), "no answer from b, c") {
			c.t.Errorf("got %v", err)
		}
	})
}

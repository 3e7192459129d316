package peer_test

import (
	"context"
	"errors"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/internal/virtual"
	"github.com/conchlock/conch/view"
)

func TestOperatorsDoNotUndoEachOtherForEver(t *testing.T) {
	run(t, func(c *cluster) {
		c.idle.Store(true)
		ctx, cancel := context.WithTimeout(c.t.Context(), 2*time.Minute)
		defer cancel()
		var operators sync.WaitGroup
		errs := make([]error, 2)
		for i, at := range []string{"a", "b"} {
			operators.Go(func() {
				_, errs[i] = c.peers[at].ChangeVoters(ctx, conch.Change{Add: "d", Addr: at + "d.invalid:1"}, byOperator, nil)
			})
		}
		operators.Wait()
		if !errors.Is(errs[0], conch.ErrRefusedChange) || !errors.Is(errs[1], conch.ErrRefusedChange) ||
			!strings.Contains(errors.Join(errs...).Error(), "another change has undone") {
			c.t.Errorf("got %v", errs)
		}
		if got := c.node("a").Membership().Configuration.Version; got != 2 {
			c.t.Errorf("they have made %d versions, want one each", got)
		}
	})
}

// A voter that waits to be added says how, and gives no advice that would do harm.
func TestNewVoterSaysHowToAddIt(t *testing.T) {
	for _, before := range [][]string{nil, {"abc"}} {
		run(t, func(c *cluster) {
			c.become("a", before...)
			c.install("d", "abcd")
			c.stuck("d", "add it with conch voters add")
			for _, wrong := range []string{"voters init", "voters replace", "lists of peers"} {
				if err := c.peers["d"].Ready(); strings.Contains(err.Error(), wrong) {
					c.t.Errorf("it speaks of %s: %v", wrong, err)
				}
			}
		})
	}
}

// A replacement waits twice for the leases of a version, and once more if it follows another change
// at once. Beyond that, the link to the new voter may have to be dialed a second time.
func TestReplaceWaitsOnlyForLeases(t *testing.T) {
	run(t, func(c *cluster) {
		c.install("d", "abcd")
		c.install("e", "abcde")
		pass(time.Minute)
		for i, waits := range []int{2, 3} {
			name, began := "de"[i:i+1], time.Now()
			if _, err := c.peers["a"].ChangeVoters(c.t.Context(), conch.Change{Remove: "bc"[i : i+1], Add: name, Addr: virtual.Addr(name)}, byOperator, nil); err != nil {
				c.t.Fatal(err)
			}
			if took, lease := time.Since(began), ttl+ttl/400; took > time.Duration(waits)*lease+25*time.Millisecond {
				c.t.Errorf("it takes %s, want %d leases", took, waits)
			}
		}
	})
}

func TestReplaceSaysThatTheOldVoterIsNoMember(t *testing.T) {
	run(t, func(c *cluster) {
		c.install("d", "abcd")
		c.become("a", "abcD")
		pass(3 * ttl)
		for _, try := range []struct{ dry, steps bool }{{true, true}, {false, true}, {false, false}} {
			told := ""
			change := conch.Change{Remove: "cc", Add: "d", DryRun: try.dry}
			_, err := c.peers["a"].ChangeVoters(c.t.Context(), change, byOperator, func(s view.Step) { told += s.Text })
			if err != nil || strings.Contains(told, "cc is not a member") != try.steps {
				c.t.Errorf("%+v: got %v after %q", try, err, told)
			}
		}
		c.works("abcd", "abcd")
	})
}

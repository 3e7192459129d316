package virtual_test

import (
	"context"
	"errors"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/conchlock/conch"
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

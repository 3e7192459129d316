package peer_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/internal/testkit/longtest"
	"github.com/conchlock/conch/internal/virtual"
	"github.com/conchlock/conch/view"
)

// refusesRemoval demands that a peer refuses to remove some members because of a broken link.
func (f *fleet) refusesRemoval(at string, names ...string) {
	f.t.Helper()
	_, err := f.peers[at].RemoveSeveral(f.t.Context(), names, false, byOperator)
	if !errors.Is(err, conch.ErrRefusedChange) || !strings.Contains(err.Error(), "Allow connections") {
		f.t.Fatalf("the removal of %v at %s: %v", names, at, err)
	}
}

func TestRemovalProtectsAVoterOutOfReach(t *testing.T) {
	longtest.Skip(t)
	invited(t, conch.Config{TTL: ttl}, "bcde", func(f *fleet) {
		must(f.peers["a"].ChangeVoters(f.t.Context(), conch.Change{Count: 5}, byOperator, func(view.Step) {}))
		pass(15 * ttl)
		f.cut("b", "ac", true)
		pass(15 * ttl)
		check := f.holdAt("abce")
		f.refusesRemoval("a", "d")
		pass(15 * ttl)
		check()

		f.cut("b", "ac", false)
		pass(15 * ttl)
		must(f.peers["a"].RemoveSeveral(f.t.Context(), []string{"d"}, false, byOperator))
		pass(15 * ttl)
		check()
	})
}

func TestRemovalProtectsAFutureVoter(t *testing.T) {
	longtest.Skip(t)
	invited(t, conch.Config{TTL: ttl}, "bcde", func(f *fleet) {
		f.SetDiskFault("a", virtual.ReadOnly)
		f.cut("b", "d", true)
		pass(15 * ttl)
		check := f.holdAt("d")
		f.refusesRemoval("e", "b", "c")
		pass(15 * ttl)
		check()
	})
}

func TestRemovalWaitsOnlyBrieflyForALink(t *testing.T) {
	longtest.Skip(t)
	invited(t, conch.Config{TTL: ttl}, "bc", func(f *fleet) {
		f.cut("c", "ab", true)
		pass(15 * ttl)
		f.cut("a", "c", false)
		for f.peers["a"].Health().Voters[2].State != view.MemberUp {
			pass(ttl / 50)
		}
		began := time.Now()
		f.refusesRemoval("a", "a")
		if waited := time.Since(began); waited != ttl {
			f.t.Errorf("the refusal comes after %s", waited)
		}
	})
}

// The members lose their links to a dying voter one by one, which at first looks like broken links.
func TestChangeWhileAnotherVoterDies(t *testing.T) {
	longtest.Skip(t)
	for _, dryRun := range []bool{false, true} {
		invited(t, conch.Config{TTL: 5 * ttl}, "bcde", func(f *fleet) {
			pass(25 * ttl)
			f.cut("c", "ade", true)
			for f.peers["a"].Health().Voters[2].State == view.MemberUp {
				pass(ttl / 50)
			}
			pass(ttl)
			last := time.AfterFunc(ttl, func() { f.cut("c", "b", true) })
			defer last.Stop()
			change := conch.Change{Remove: "b", Add: "d", DryRun: dryRun}
			if _, err := f.peers["a"].ChangeVoters(f.t.Context(), change, byOperator, func(view.Step) {}); err != nil {
				f.t.Errorf("%+v: %v", change, err)
			}
		})
	}
}

func TestWaitForALinkEndsWithItsContext(t *testing.T) {
	longtest.Skip(t)
	invited(t, conch.Config{TTL: ttl}, "bc", func(f *fleet) {
		f.cut("b", "c", true)
		pass(15 * ttl)
		for _, dryRun := range []bool{false, true} {
			ctx, cancel := context.WithTimeout(f.t.Context(), ttl/4)
			_, err := f.peers["a"].ChangeVoters(ctx, conch.Change{Remove: "a", DryRun: dryRun}, byOperator, func(view.Step) {})
			cancel()
			if !errors.Is(err, context.DeadlineExceeded) {
				f.t.Errorf("dry run %v: %v", dryRun, err)
			}
		}
	})
}

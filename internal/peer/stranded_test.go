package peer_test

import (
	"context"
	"errors"
	"slices"
	"testing"

	"github.com/conchlock/conch"
)

// withCutSpare runs a test on the voters a, b and c, and the spare d, which cannot reach b.
func withCutSpare(t *testing.T, test func(f *fleet)) {
	invited(t, quick(), "bcd", func(f *fleet) {
		f.works("abcd", "abcD")
		f.cut("b", "d", true)
		pass(10 * ttl)
		test(f)
	})
}

// The change is refused, and succeeds after either step that the refusal advises.
func TestChangeKeepsTheHoldAtASpare(t *testing.T) {
	t.Parallel()
	for advice, follow := range map[string]func(*fleet){
		"repair the link": func(f *fleet) { f.cut("b", "d", false) },
		"stop the spare":  func(f *fleet) { f.stop("d") },
	} {
		withCutSpare(t, func(f *fleet) {
			change := func() error {
				_, err := f.peers["a"].ChangeVoters(f.t.Context(), conch.Change{Remove: "c"}, byOperator, nil)
				return err
			}
			hold := f.hold("d")
			if err := change(); !errors.Is(err, conch.ErrRefusedChange) {
				f.t.Errorf("got %v, want a refusal", err)
			}
			pass(5 * ttl)
			if err := errors.Join(context.Cause(hold.Context()), hold.Unlock()); err != nil {
				f.t.Errorf("the hold has ended: %v", err)
			}
			follow(f)
			pass(10 * ttl)
			if err := change(); err != nil {
				f.t.Errorf("after the advice to %s: %v", advice, err)
			}
		})
	}
}

func TestCompromisedRemovalNamesTheStrandedSpare(t *testing.T) {
	t.Parallel()
	for name, want := range map[string][]string{"b": nil, "c": {"d"}} {
		withCutSpare(t, func(f *fleet) {
			removed, err := f.peers["a"].Remove(f.t.Context(), conch.Removal{Name: name, Compromised: true}, byOperator)
			if err != nil || !slices.Equal(removed.Stranded, want) {
				f.t.Errorf("removing %s: got %+v and %v, want %v to be stranded", name, removed, err, want)
			}
		})
	}
}

// A member takes the new CA from the first reply, while it still waits for the others.
func TestSilentMemberDoesNotDelayTheNewCA(t *testing.T) {
	t.Parallel()
	invited(t, quick(), "bcd", func(f *fleet) {
		f.works("abcd", "abcD")
		f.stop("d")
		silent, err := f.Bind("d", f.Addr("d"))
		if err != nil {
			f.t.Fatal(err)
		}
		defer func() { _ = silent.Close() }()
		removed, err := f.peers["a"].Remove(f.t.Context(), conch.Removal{Name: "c", Compromised: true}, byOperator)
		if err != nil || !slices.Equal(removed.Unaware, []string{"d"}) {
			f.t.Errorf("got %+v and %v, want only d to be unaware", removed, err)
		}
	})
}

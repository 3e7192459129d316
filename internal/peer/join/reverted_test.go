package join_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/internal/peer/state"
)

// This file tries the rule of docs/repair/disks.md for a majority that was reverted to snapshots.

// snapshots has a cluster whose voters a, b and c have stored a note since their directories were copied.
type snapshots struct {
	*world
	dirs, copies map[string]string
	token        conch.Token // the last one before any voter was reverted
}

func (w *world) takeSnapshots(spares ...string) *snapshots {
	s := &snapshots{world: w, dirs: w.onDirectories(false, "a", "b", "c"), copies: make(map[string]string)}
	for _, name := range spares {
		must(w.try(conch.Config{Name: name, NoVote: true, Invitation: w.invite("a", conch.Invite{})}))
	}

	w.setNote("a", "before")
	for _, name := range []string{"a", "b", "c"} {
		s.copies[name] = w.copyDir(name, s.dirs[name])
	}
	w.setNote("a", "after")
	s.token = w.token("a")
	return s
}

func (s *snapshots) config(name string) conch.Config {
	return conch.Config{Name: name, Dir: s.dirs[name]}
}

// revert crashes machines, and then starts them with their copies.
func (s *snapshots) revert(names ...string) {
	for _, name := range names {
		s.crash(name)
		s.dirs[name] = s.copies[name]
	}
	for _, name := range names {
		must(s.try(s.config(name)))
	}
}

// revertAndRejoin reverts a voter, and starts it again once it is marked.
func (s *snapshots) revertAndRejoin(name string) {
	s.revert(name)
	s.awaitVerdict(name)
	s.stop(name)
	must(s.try(s.config(name)))
}

// wantRecoveryAdvice checks that a marked peer waits, and advises no invitation.
func (s *snapshots) wantRecoveryAdvice(name string) {
	s.t.Helper()
	s.awaitVerdict(name)
	s.stop(name)
	_, err := s.try(s.config(name))
	wantObstacle(s.t, "conch voters recover", err)
	if err != nil && strings.Contains(err.Error(), "invitation") {
		s.t.Errorf("no member can make an invitation, but %s says: %v", name, err)
	}
}

// recover stops all peers, recovers at the first of the voters, and lets the others join with empty disks.
func (s *snapshots) recover(wantNote string, first string, others ...string) {
	s.t.Helper()
	for name := range s.peers {
		s.stop(name)
	}
	recoverAt(s.dirs[first], s.dirs[others[0]], s.dirs[others[1]])
	must(s.try(s.config(first)))
	s.start(s.invite(first, conch.Invite{Reusable: true}), others...)
	s.wantWhole()

	s.wantNote(others[0], wantNote)
	if token := s.world.token(others[0]); token <= s.token {
		s.t.Errorf("token %d follows %d", token, s.token)
	}
}

func TestTwoVotersAreRevertedAfterTheThirdHasJoinedAgain(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		s := w.takeSnapshots()
		s.revertAndRejoin("a")
		w.wantWhole()
		w.pass(time.Minute)

		s.revert("b", "c")
		w.pass(time.Minute)
		w.wantNote("b", "before") // The manual warns of this.
		s.recover("after", "a", "b", "c")
	})
}

// The reverted voters go on for so long that their version is the latest, and it lacks the new key of a.
func TestRevertedVotersOvertakeTheThird(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		s := w.takeSnapshots()
		s.revertAndRejoin("a")
		w.wantWhole()
		w.pass(time.Minute)

		s.revert("b", "c")
		w.stop("a")
		for newest := w.config("a").Version; w.config("b").Version <= newest; {
			w.pass(time.Minute)
			w.invite("b", conch.Invite{})
		}
		w.stop("b", "c")
		_, err := state.PlanRecovery([]string{s.dirs["a"], s.dirs["b"], s.dirs["c"]}, 0, time.Now())
		if err == nil || !strings.Contains(err.Error(), "recover at b instead") {
			t.Fatalf("a recovery at a: %v", err)
		}
		s.recover("after", "b", "a", "c")
	})
}

// The first voter is admitted again, but has neither its vote nor any records when the others are reverted.
func TestThreeVotersAreRevertedSecondsApart(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		s := w.takeSnapshots()
		s.revertAndRejoin("a")
		s.revert("b")
		s.wantRecoveryAdvice("b")
		s.revert("c")

		w.pass(time.Minute)
		if w.peers["a"].Health().Majority || w.peers["c"].Health().Majority {
			t.Error("a reverted voter grants locks")
		}
		s.recover("before", "c", "a", "b")
	})
}

func TestAllVotersAreRevertedBesideASpare(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		s := w.takeSnapshots("s")
		s.revert("a", "b", "c")
		for _, name := range []string{"a", "b", "c"} {
			w.awaitVerdict(name)
		}
		for _, name := range []string{"a", "b", "c"} {
			s.wantRecoveryAdvice(name)
		}
		s.recover("before", "a", "b", "c")
	})
}

func TestOldCopyIsRemovedBeforeTheMajorityIsLost(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		s := w.takeSnapshots()
		s.revert("c")
		w.awaitVerdict("c")
		w.stop("c")
		must(w.peers["a"].Remove(t.Context(), conch.Removal{Name: "c"}, by()))
		w.crash("b")

		if _, err := w.try(s.config("c")); !errors.Is(err, conch.ErrRemoved) || !strings.Contains(err.Error(), "conch voters recover") {
			t.Errorf("got %v, want ErrRemoved with the recovery", err)
		}
	})
}

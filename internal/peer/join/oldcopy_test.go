package join_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/internal/peer/state"
	"github.com/conchlock/conch/internal/virtual"
)

// snapshot copies a machine's disk, and restarts its peer. The function that it returns crashes that
// peer, and puts the copy in place.
func (w *world) snapshot(name string) (revert func()) {
	w.t.Helper()
	w.stop(name)
	rollBack := w.Snapshot(name)
	w.start("", name)
	w.pass(time.Minute)
	return func() {
		w.crash(name)
		rollBack()
	}
}

func (w *world) crash(name string) {
	w.Crash(w.peers[name])
	w.stop(name)
}

// awaitVerdict waits until a peer has ended as an old copy. It does not close the peer.
func (w *world) awaitVerdict(name string) {
	w.t.Helper()
	await(w.t, name+" to stop", func() bool { return w.peers[name].Err() != nil })
	if err := w.peers[name].Err(); !errors.Is(err, state.ErrOldCopy) {
		w.t.Fatalf("got %v, want ErrOldCopy", err)
	}
}

// expose starts old copies, and lets each run until it is marked.
func (w *world) expose(names ...string) {
	w.t.Helper()
	for _, name := range names {
		w.start("", name)
		w.awaitVerdict(name)
		w.stop(name)
	}
}

// wantWait checks that a peer does not start, and that it gives a reason with some words.
func (w *world) wantWait(cfg conch.Config, words ...string) {
	w.t.Helper()
	_, err := w.try(cfg)
	if !errors.Is(err, context.DeadlineExceeded) {
		w.t.Fatalf("got %v, want %s to wait", err, cfg.Name)
	}
	for _, word := range append(words, "is an old copy", "conch voters recover") {
		if !strings.Contains(err.Error(), word) {
			w.t.Errorf("%q is missing in: %v", word, err)
		}
	}
}

func (w *world) setNote(at, note string) {
	must(0, w.peers[at].SetNote(w.t.Context(), "n", 0, []byte(note), by()))
}

func (w *world) wantNote(at, want string) {
	w.t.Helper()
	ctx, cancel := context.WithTimeout(w.t.Context(), time.Minute)
	defer cancel()
	if note, err := w.peers[at].Note(ctx, "n", 0); string(note) != want || err != nil {
		w.t.Errorf("the note at %s is %q, %v; want %q", at, note, err, want)
	}
}

func TestOldCopiesJoinAgainInTurn(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.three()
		w.setNote("a", "before")
		reverts := map[string]func(){"b": w.snapshot("b"), "c": w.snapshot("c")}
		w.setNote("a", "after")
		hold := must(w.peers["a"].Mutex("held").Lock(t.Context()))

		for _, name := range []string{"b", "c"} {
			before := w.entry("a", name)
			reverts[name]()
			w.expose(name)
			w.start("", name)
			w.wantWhole()
			if now := w.entry("a", name); now.Key == before.Key || now.ID == before.ID || now.ClientAddr != before.ClientAddr {
				t.Errorf("%+v has become %+v", before, now)
			}
		}

		must(0, hold.Unlock())
		w.stop("a")
		w.wantNote("b", "after")
		if strings.Contains(w.log.String(), "new address") {
			t.Error("the log speaks of a new address")
		}
	})
}

// Only a and the original of c have the latest note, and a is down.
func TestOldCopyWaitsForAMajority(t *testing.T) {
	for name, moves := range map[string]bool{"at its address": false, "at a new address": true} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(t *testing.T, w *world) {
				w.three()
				w.setNote("a", "before")
				revert := w.snapshot("c")
				w.SetCut("b", "a", true)
				w.SetCut("b", "c", true)
				w.setNote("a", "after")
				w.crash("a")
				revert()
				w.SetCut("b", "a", false)
				w.SetCut("b", "c", false)

				w.expose("c")
				if moves {
					w.Move("c")
				}
				for range 2 {
					w.wantWait(conch.Config{Name: "c"}, "2 of the voters besides c, which are a, b")
				}

				time.AfterFunc(35*time.Second, func() { w.start("", "a") })
				must(w.tryFor(2*time.Minute, conch.Config{Name: "c"}))
				w.wantWhole()
				w.stop("a")
				w.wantNote("b", "after")
			})
		})
	}
}

// Only a and the originals of d and e have the latest note.
func TestOldCopiesAmongFiveVoters(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		invitation := must(w.Init(t.Context(), conch.Config{Name: "a", VoterCount: 5}))
		w.start("", "a")
		w.start(invitation, "b", "c", "d", "e")
		w.awaitVoters("a", "[a b c d e]")
		revertD, revertE := w.snapshot("d"), w.snapshot("e")
		w.crash("b")
		w.crash("c")
		w.setNote("a", "after")
		revertD()
		revertE()
		w.expose("d", "e")

		w.crash("a")
		w.start("", "b", "c")
		w.wantWait(conch.Config{Name: "d"}, "3 of the voters besides d")
		w.wantWait(conch.Config{Name: "e"}, "3 of the voters besides e")

		w.start("", "a", "d", "e")
		await(t, "five voters", func() bool { return w.peers["d"].Health().Survives == 2 })
		w.stop("a", "b")
		w.wantNote("e", "after")
	})
}

func TestOldCopyOfASpare(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.found("a")
		must(w.try(conch.Config{Name: "s", NoVote: true, Invitation: w.invite("a", conch.Invite{})}))
		w.snapshot("s")()
		w.expose("s")
		w.start("", "s")
		lock(t, w.peers["s"])
		if w.pass(time.Minute); !w.entry("a", "s").NoVote {
			t.Error("s may now get a vote")
		}
	})
}

// The disk fails at each write of the new start in turn.
func TestOldCopySurvivesCrashes(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.three()
		for writes := range 3 {
			before := w.entry("a", "c")
			w.snapshot("c")()
			w.expose("c")
			w.FailAfter("c", writes)
			_, err := w.try(conch.Config{Name: "c"})
			wantRefusal(t, err, "Dir", "no space")
			w.FailAfter("c", -1)
			w.start("", "c")
			if w.wantWhole(); w.entry("a", "c").ID == before.ID {
				t.Errorf("after %d writes, c has kept its vote", writes)
			}
		}
	})
}

// startUnheard starts an old copy of c that no other peer reaches until connect is called.
func (w *world) startUnheard() (connect func()) {
	cut := func(cut bool) {
		w.SetCut("c", "a", cut)
		w.SetCut("c", "b", cut)
	}
	w.three()
	w.snapshot("c")()
	cut(true)
	w.start("", "c")
	w.pass(time.Second)
	return func() {
		cut(false)
		w.pass(time.Minute)
	}
}

func TestOldCopyIsMarkedBeforeItsPeerEnds(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		connect := w.startUnheard()
		connect()
		if w.awaitVerdict("c"); !must(w.Disk("c").IsOldCopy()) {
			t.Error("a program that exits now leaves no mark")
		}
	})
}

func TestOldCopyOnAHungDisk(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		connect := w.startUnheard()
		w.SetDiskFault("c", virtual.Hung)
		connect()
		err := w.peers["c"].Err()
		w.SetDiskFault("c", virtual.NoFault)
		if !errors.Is(err, state.ErrOldCopy) {
			t.Errorf("while its disk hangs, the peer says %v", err)
		}
		if w.stop("c"); !must(w.Disk("c").IsOldCopy()) {
			t.Error("the verdict is lost")
		}
	})
}

func TestOldCopyOnABadDisk(t *testing.T) {
	for _, fault := range []virtual.DiskFault{virtual.NoSpace, virtual.ReadOnly} {
		for _, recovers := range []bool{false, true} {
			inWorld(t, func(t *testing.T, w *world) {
				connect := w.startUnheard()
				w.SetDiskFault("c", fault)
				connect()
				if err := w.peers["c"].Err(); !errors.Is(err, state.ErrUnmarked) {
					t.Errorf("%s: the peer says %v", fault, err)
				}

				if recovers {
					w.SetDiskFault("c", virtual.NoFault)
				}
				err := w.peers["c"].Close()
				if marked := must(w.Disk("c").IsOldCopy()); marked != recovers || errors.Is(err, state.ErrUnmarked) == marked {
					t.Errorf("%s, and recovers %t: marked is %t, and Close returns %v", fault, recovers, marked, err)
				}
			})
		}
	}
}

// The old key has ended, so the copy cannot take the member's place again.
func TestOldCopyIsRestoredTwice(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.three()
		revert := w.snapshot("c")
		revert()
		w.expose("c")
		w.start("", "c")
		w.wantWhole()

		revert()
		w.start("", "c")
		wantRemoved(t, w.peers["c"])
		w.stop("c")
		w.Wipe("c")
		w.start(w.invite("a", conch.Invite{}), "c")
		w.wantWhole()
	})
}

// The last copy knows only keys that have ended, so it trusts no member.
func TestOldCopiesOfAllVotersInTurn(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.three()
		reverts := map[string]func(){"a": w.snapshot("a"), "b": w.snapshot("b"), "c": w.snapshot("c")}
		w.setNote("a", "after")
		for _, name := range []string{"a", "b"} {
			reverts[name]()
			w.expose(name)
			w.start("", name)
			w.wantWhole()
		}

		reverts["c"]()
		w.start("", "c")
		if w.pass(5 * time.Minute); w.peers["c"].Health().Majority {
			t.Error("c votes with its old records")
		}
		w.wantNote("a", "after")

		w.stop("c")
		w.Wipe("c")
		w.start(w.invite("a", conch.Invite{}), "c")
		w.wantWhole()
	})
}

// All voters get new keys while the marked spare is off, so the spare trusts nobody in a healthy cluster.
func TestOldCopyThatKnowsNoKey(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.three()
		w.start(w.invite("a", conch.Invite{}), "d")
		w.snapshot("d")()
		w.expose("d")
		for _, name := range []string{"a", "b", "c"} {
			w.snapshot(name)()
			w.expose(name)
			w.start("", name)
			w.wantWhole()
		}
		w.wantWait(conch.Config{Name: "d"}, "a majority on another machine", "join again with an invitation")

		w.Wipe("d")
		w.start(w.invite("a", conch.Invite{}), "d")
		lock(t, w.peers["d"])
	})
}

func TestOldCopyIsRemovedWhileItWaits(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.three()
		w.snapshot("c")()
		w.expose("c")
		must(w.peers["a"].Remove(t.Context(), conch.Removal{Name: "c"}, by()))
		if _, err := w.try(conch.Config{Name: "c"}); !errors.Is(err, conch.ErrRemoved) {
			t.Errorf("got %v, want ErrRemoved", err)
		}
	})
}

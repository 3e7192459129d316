package join_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/peer/state"
	"github.com/conchlock/conch/internal/sys/env"
	"github.com/conchlock/conch/internal/virtual"
)

// entry returns what the configuration at a peer says about a member.
func (w *world) entry(at, name string) algo.Member {
	m, _ := w.config(at).Member(algo.PeerName(name))
	return m
}

// relocate stops machines, and starts them with new addresses.
func (w *world) relocate(names ...string) {
	w.t.Helper()
	w.stop(names...)
	for _, name := range names {
		w.Move(name)
	}
	w.start("", names...)
}

// startAgain does what conch peer does when the address of its machine has changed.
func (w *world) startAgain(name string) {
	w.t.Helper()
	await(w.t, name+" to stop", func() bool { return w.peers[name].Err() != nil })
	if err := w.peers[name].Err(); !errors.Is(err, conch.ErrMoved) {
		w.t.Fatalf("got %v, want ErrMoved", err)
	}
	w.stop(name)
	w.start("", name)
}

// wantWhole waits until a, b and c vote at their present addresses.
func (w *world) wantWhole() {
	w.t.Helper()
	for _, at := range []string{"a", "b", "c"} {
		w.awaitVoters(at, "[a b c]")
		await(w.t, at+" to know all addresses", func() bool {
			return !slices.ContainsFunc(w.config(at).Members, func(m algo.Member) bool { return m.Addr != w.Addr(string(m.Name)) })
		})
		lock(w.t, w.peers[at])
	}
}

// startCopy starts a member on the machine "copy". It gives up if the voters keep putting the copy off.
func (w *world) startCopy(name string) (*conch.Peer, error) {
	ctx, cancel := context.WithTimeout(w.t.Context(), 10*time.Minute)
	defer cancel()
	p, err := w.JoinOn(ctx, "copy", conch.Config{Name: name, Logger: slog.New(slog.DiscardHandler)})
	if err == nil {
		w.peers["copy"] = p
	}
	return p, err
}

func (w *world) vouch(at, name, addr string) error {
	_, err := w.peers[at].ChangeVoters(w.t.Context(), conch.Change{Move: name, Addr: addr, Vouch: true}, by(), nil)
	return err
}

func (w *world) awaitWarning(at, words string) {
	w.t.Helper()
	await(w.t, fmt.Sprintf("%s to warn of %q", at, words), func() bool { return w.warns(at, words) })
}

func wantRefusedChange(t *testing.T, err error, words string) {
	t.Helper()
	if !errors.Is(err, conch.ErrRefusedChange) || !strings.Contains(err.Error(), words) {
		t.Errorf("got %v, want a refusal with %q", err, words)
	}
}

func TestMoveWithAMajority(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.three()
		must(0, w.peers["c"].SetNote(t.Context(), "n", 0, []byte("kept"), by()))
		h, before := must(w.peers["a"].Mutex("held").Lock(t.Context())), w.entry("a", "c")
		w.relocate("c")
		w.wantWhole()
		if now := w.entry("a", "c"); now.Key == before.Key || now.ID == before.ID || now.ClientAddr != "c-1.invalid:7420" {
			t.Errorf("%+v has become %+v", before, now)
		}
		if note := must(w.peers["c"].Note(t.Context(), "n", 0)); string(note) != "kept" || h.Unlock() != nil {
			t.Errorf("the note is %q, or the hold is lost", note)
		}

		w.Move("b") // while it runs
		w.startAgain("b")
		w.wantWhole()
	})
}

func TestAddressThatIsOnlyLate(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.three()
		version := w.config("a").Version
		w.stop("c")
		w.Move("c")
		time.AfterFunc(25*time.Second, func() { w.MoveTo("c", virtual.Addr("c")) })
		w.start("", "c")
		w.wantWhole()

		w.stop("a") // Without a majority, c starts at the new address, and returns.
		w.relocate("c")
		w.MoveTo("c", virtual.Addr("c"))
		w.startAgain("c")
		w.start("", "a")
		if w.wantWhole(); w.config("a").Version != version {
			t.Error("the configuration has changed")
		}
	})
}

func TestMoveToAGivenAddress(t *testing.T) {
	for name, told := range map[string]bool{"told": true, "not told": false} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(t *testing.T, w *world) {
				const addr = "moved.example:7400"
				w.three()
				before := w.entry("a", "c")
				w.stop("c")
				if w.pass(10 * time.Second); told {
					must(w.peers["a"].ChangeVoters(t.Context(), conch.Change{Move: "c", Addr: addr}, by(), nil))
				}
				w.Alias(addr, "c")
				must(w.tryFor(20*time.Second, conch.Config{Name: "c", Advertise: addr}))
				w.awaitVoters("c", "[a b c]")
				now := w.entry("a", "c")
				if now.Addr != addr || now.ClientAddr != "moved.example:7420" || (now.Key == before.Key) != told {
					t.Errorf("%+v has become %+v", before, now)
				}
			})
		})
	}
}

// The disk fails at each write of a move in turn, and the machine then gets yet another address.
func TestMoveSurvivesCrashes(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.three()
		for writes := range 3 {
			w.stop("c")
			w.Move("c")
			w.FailAfter("c", writes)
			_, err := w.try(conch.Config{Name: "c"})
			wantRefusal(t, err, "Dir", "no space")
			if w.FailAfter("c", -1); writes == 2 {
				w.Move("c")
			}
			w.start("", "c")
			w.wantWhole()
		}
	})
}

// The machine is admitted, crashes before it hears of that, and starts at its old address again.
func TestMoveIsDecidedBehindTheMembersBack(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.three()
		w.stop("c")
		w.Move("c")
		w.FailAfter("c", 1)
		if _, err := w.try(conch.Config{Name: "c"}); err == nil || w.entry("a", "c").Votes {
			t.Fatalf("the move was not interrupted after the admission: %v", err)
		}
		w.FailAfter("c", -1)
		w.MoveTo("c", virtual.Addr("c"))
		w.start("", "c")
		w.startAgain("c")
		w.wantWhole()
	})
}

func TestMoveOfADirectory(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		cfg := conch.Config{Name: "c", Dir: t.TempDir(), Invitation: w.found("a")}
		w.start(cfg.Invitation, "b")
		must(w.try(cfg))
		w.awaitVoters("c", "[a b c]")
		must(0, w.peers["c"].SetNote(t.Context(), "n", 0, []byte("kept"), by()))
		w.stop("c")
		before := must(state.Inspect(cfg.Dir))
		w.Move("c")
		unfit := cfg // Its start fails after the move, so no peer changes the new state.
		unfit.TraceDir = filepath.Join(cfg.Dir, state.File)
		_, err := w.try(unfit)
		wantRefusal(t, err, "TraceDir")
		if now := must(state.Inspect(cfg.Dir)); len(before.Memos) == 0 || len(now.Memos) > 0 || now.Record.ID == before.Record.ID {
			t.Errorf("the state %+v has become %+v", before, now)
		}
		must(w.try(cfg))
		w.wantWhole()
	})
}

func TestTwoOfThreeMove(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.three()
		before := w.entry("a", "b")
		w.relocate("b", "c")
		w.awaitWarning("a", "conch voters address b="+w.Addr("b"))
		w.awaitWarning("c", "conch voters address c="+w.Addr("c"))
		_, err := w.peers["a"].ChangeVoters(t.Context(), conch.Change{Move: "b", Addr: w.Addr("b")}, by(), nil)
		wantRefusedChange(t, err, "no majority")
		wantRefusedChange(t, w.vouch("a", "b", w.Addr("c")), "does not answer")
		must(w.peers["a"].ChangeVoters(t.Context(), conch.Change{Move: "b", Addr: w.Addr("b"), Vouch: true, DryRun: true}, by(), nil))
		if w.pass(time.Minute); w.peers["a"].Ready() == nil {
			t.Fatal("a has a majority before anybody has vouched")
		}
		must(0, w.vouch("a", "b", w.Addr("b")))
		w.startAgain("c")
		if w.wantWhole(); w.entry("a", "b").ID != before.ID || len(w.peers["a"].Health().Warnings) > 0 {
			t.Errorf("b has not kept its vote, or a still warns: %v", w.peers["a"].Health().Warnings)
		}
	})
}

func TestTwoOfThreeMoveWhileTheyRun(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.three()
		w.Move("b")
		w.Move("c")
		w.awaitWarning("b", "no longer has the address")
		w.startAgain("b")
		w.startAgain("c")
		must(0, w.vouch("b", "b", w.Addr("b")))
		w.startAgain("c")
		w.wantWhole()
	})
}

func TestVouchedMachineGoesBack(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.three()
		w.stop("c")
		w.relocate("b")
		w.CutOneWay("b", "a", false)
		wantRefusedChange(t, w.vouch("a", "b", w.Addr("b")), "now dial b")
		w.stop("b")
		w.SetCut("a", "b", false)
		w.MoveTo("b", virtual.Addr("b"))
		w.pass(10 * time.Minute)
		w.start("", "b")
		lock(t, w.peers["a"])
	})
}

func TestAllMove(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.three()
		w.relocate("a", "b", "c")
		if !w.warns("a", "conch voters address b=") || w.warns("a", "address a=") || w.warns("a", "conch join") {
			t.Errorf("a warns: %q", w.peers["a"].Health().Warnings)
		}
		must(0, w.vouch("a", "b", w.Addr("b")))
		lock(t, w.peers["b"])
		must(0, w.vouch("a", "c", w.Addr("c")))
		w.wantWhole()
	})
}

func TestCopyBesideTheOriginal(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.three()
		version := w.config("a").Version
		w.Copy("b", "copy")
		w.SetCut("copy", "b", true) // Only the others see the original.
		_, err := w.startCopy("b")
		wantRefusal(t, err, "Name", "this machine is a copy")

		w.SetCut("copy", "b", false)
		w.stop("c") // Now only the copy looks for it.
		_, err = w.startCopy("b")
		if wantRefusal(t, err, "Name", "this machine is a copy"); w.config("a").Version != version {
			t.Error("the configuration has changed")
		}
	})
}

func TestCopyTakesThePlaceOfTheOriginal(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.three()
		w.stop("b")
		w.Copy("b", "copy")
		lock(t, must(w.startCopy("b")))
		w.start("", "b")
		wantRemoved(t, w.peers["b"])
	})
}

func TestCopyBehindAPartition(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.three()
		w.Copy("b", "copy")
		for _, pair := range [][2]string{{"c", "a"}, {"c", "b"}, {"copy", "a"}, {"copy", "b"}} {
			w.SetCut(pair[0], pair[1], true)
		}
		must(w.startCopy("b"))
		if w.pass(time.Minute); w.peers["c"].Health().Majority || w.peers["copy"].Health().Majority {
			t.Fatal("the copy has a vote")
		}

		// What is in sight keeps an operator from vouching for it. Links need both directions.
		w.SetCut("c", "a", false)
		w.CutOneWay("a", "c", false)
		wantRefusedChange(t, w.vouch("c", "b", w.Addr("copy")), "a has a majority")
		w.SetCut("c", "b", false)
		w.CutOneWay("b", "c", false)
		w.stop("a")
		wantRefusedChange(t, w.vouch("c", "b", w.Addr("copy")), "still answers at b.invalid")

		w.SetCut("c", "b", false)
		w.awaitWarning("c", "a copy of it has called from copy.invalid")
	})
}

func TestCopyDoesNotBecomeTheOnlyVoter(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.three()
		w.Copy("b", "copy")
		for _, name := range []string{"a", "b", "c"} {
			w.SetCut("copy", name, true)
		}
		p := must(w.startCopy("b"))
		for _, name := range []string{"a", "c"} {
			must(w.peers["b"].ChangeVoters(t.Context(), conch.Change{Remove: name}, by(), nil))
		}
		w.SetCut("copy", "a", false)
		if w.pass(time.Minute); p.Err() == nil || !strings.Contains(p.Err().Error(), "may be a copy") {
			t.Errorf("the copy is %v: %v", p.Health(), p.Err())
		}
	})
}

// A member that was given its address takes no other, and its copy cannot listen.
func TestCloneStops(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.Alias("10.0.0.1:7400", "a")
		invitation := must(w.Init(t.Context(), conch.Config{Name: "a", Advertise: "10.0.0.1"}))
		if got := env.Open(must(w.try(conch.Config{Name: "a"}))).Member.Info().Listen; got != "10.0.0.1:7400" {
			t.Errorf("it listens on %s", got)
		}
		w.start(invitation, "b", "c")
		w.awaitVoters("a", "[a b c]")
		w.stop("a")
		w.Alias("10.0.0.1:7400", "original")
		_, err := w.try(conch.Config{Name: "a", Advertise: "10.0.0.1"})
		wantRefusal(t, err, "Listen", "cannot assign", "copy of another")
	})
}

package join_test

import (
	"log/slog"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/internal/sys/statedir"
)

// wall cuts or mends the ways between a machine and some others.
func (w *world) wall(cut bool, machine string, others ...string) {
	for _, other := range others {
		w.SetCut(machine, other, cut)
	}
}

// stage starts a copy of a member on the machine NAME2, which reaches none of a, b and c.
func (w *world) stage(name string) {
	machine := name + "2"
	w.Copy(name, machine)
	w.wall(true, machine, "a", "b", "c")
	w.peers[machine] = must(w.JoinOn(w.t.Context(), machine, conch.Config{Name: name, Advertise: w.Addr(machine), Logger: slog.New(slog.DiscardHandler)}))
}

// Copies of a and b are confirmed in staging. They call c, which later loses its links.
func TestStagingDoesNotTakeOver(t *testing.T) {
	for name, then := range map[string]func(*world){
		"nothing else": func(*world) {},
		"c restarts":   func(w *world) { w.stop("c"); w.start("", "c") },
		"a new caller": func(w *world) { w.wall(false, "c", "b2") },
		"a new caller removes c": func(w *world) {
			w.wall(false, "c", "b2")
			w.pass(30 * time.Second)
			must(w.peers["a2"].Remove(w.t.Context(), conch.Removal{Name: "c"}, by()))
		},
		"staging removes c": func(w *world) {
			w.wall(true, "c", "a2")
			must(w.peers["a2"].Remove(w.t.Context(), conch.Removal{Name: "c"}, by()))
			w.wall(false, "c", "a2")
		},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(t *testing.T, w *world) {
				w.three()
				w.stage("a")
				w.stage("b")
				must(0, w.vouch("a2", "b", w.Addr("b2")))
				w.wall(false, "c", "a2")
				w.pass(30 * time.Second)
				w.wall(true, "c", "a", "b")
				then(w)
				if w.pass(time.Minute); w.config("c").Version != w.config("a").Version || w.peers["c"].Err() != nil || w.warns("c", "address a=") {
					t.Fatalf("c is in version %d: %+v", w.config("c").Version, w.peers["c"].Health())
				}
				w.stop("a2", "b2")
				w.wall(false, "c", "a", "b")
				w.wantWhole()
			})
		})
	}
}

func TestKnownCopyConfirmsNothing(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.three()
		w.stop("a")
		w.stage("b")
		w.wall(false, "c", "b2")
		w.pass(30 * time.Second)
		w.stop("b")
		w.awaitWarning("c", "a copy of b has called")
		wantRefusedChange(t, w.vouch("b2", "b", w.Addr("b2")), "1 of 3 voters")

		must(0, w.vouch("c", "b", w.Addr("b2"))) // The operator of c has the last word.
		lock(t, w.peers["c"])
	})
}

func TestDisplacedOriginalIsNotOfferedInit(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		cfg, twin := conch.Config{Name: "c", Dir: t.TempDir(), Invitation: w.found("a")}, t.TempDir()
		w.start(cfg.Invitation, "b")
		must(w.try(cfg))
		w.awaitVoters("c", "[a b c]")
		w.stop("c")
		must(0, os.CopyFS(twin, os.DirFS(cfg.Dir)))
		must(0, w.tryOn("copy", conch.Config{Name: "c", Dir: twin}))
		wantRemoved(t, must(w.try(cfg)))
		if advice := must(statedir.Inspect(cfg.Dir)).Advice(); strings.Contains(advice, "conch init") || !strings.Contains(advice, "a copy of this one") {
			t.Errorf("the advice is: %s", advice)
		}
	})
}

func TestMemberThatListensEverywhereMoves(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		invitation := w.found("a")
		w.start(invitation, "b")
		w.MoveTo("c", oldAddr)
		must(w.try(conch.Config{Name: "c", Listen: ":7400", Invitation: invitation}))
		w.wantWhole()
		w.stop("c")
		w.MoveTo("c", newAddr)
		wantWaiting(t, w.tryOn("c", conch.Config{Name: "c", Advertise: oldAddr}), "advertise to "+newAddr)
		w.start("", "c")
		w.wantWhole()

		w.Move("c") // while it runs
		w.startAgain("c")
		w.wantWhole()
	})
}

func TestNoCallerConfirmsAKnownCopy(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.three()
		w.stop("b")
		w.stage("a")
		w.stage("b")
		w.wall(false, "c", "a2")
		w.pass(30 * time.Second)
		w.wall(true, "c", "a")
		w.wall(false, "c", "b2")
		w.pass(30 * time.Second)
		for _, name := range []string{"b", "a"} {
			if err := w.vouch("b2", name, w.Addr(name+"2")); (err == nil) != (name == "a") { // The copies are a majority only together.
				t.Errorf("the confirmation of %s returns %v", name, err)
			}
			if w.pass(time.Minute); w.config("c").Version != w.config("a").Version {
				t.Fatalf("c follows the copy of %s at %s", name, w.entry("c", name).Addr)
			}
		}
	})
}

// The copies of a and b replace their originals for good, and have a majority without c.
func TestOperatorLetsAMemberFollowCopies(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.three()
		w.stage("a")
		w.stage("b")
		must(0, w.vouch("a2", "b", w.Addr("b2")))
		w.wall(false, "c", "a2", "b2")
		w.pass(30 * time.Second)
		w.stop("a", "b")
		w.pass(time.Minute)
		if err := w.vouch("c", "a", w.Addr("a2")); err != nil {
			t.Fatal(err)
		}
		lock(t, w.peers["c"])
	})
}

func TestMemberWithTwoAddressesIsNoCopy(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		const addr = "d.example:7400"
		w.three()
		must(w.try(conch.Config{Name: "d", NoVote: true, Invitation: w.invite("a", conch.Invite{})}))
		w.stop("d", "a", "b")
		w.Alias(addr, "d")
		must(w.try(conch.Config{Name: "d", Advertise: addr}))
		w.pass(30 * time.Second)
		if keys := must(w.Disk("c").ReadKeys()); strings.Contains(string(keys), addr) {
			t.Error("c has stored that d is a copy")
		}
	})
}

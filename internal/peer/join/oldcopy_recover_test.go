package join_test

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/internal/peer/state"
	"github.com/conchlock/conch/internal/sys/statedir"
)

// This file has old copies that nobody can admit. Their machines have real directories.

// onDirectories starts a cluster whose first member founds it, and returns the members' directories.
func (w *world) onDirectories(noVote bool, names ...string) map[string]string {
	w.t.Helper()
	dirs := make(map[string]string)
	for i, name := range names {
		cfg := conch.Config{Name: name, Dir: w.t.TempDir()}
		if i == 0 {
			must(w.Init(w.t.Context(), cfg))
		} else {
			cfg.Invitation, cfg.NoVote = w.invite(names[0], conch.Invite{}), noVote
		}
		must(w.try(cfg))
		dirs[name] = cfg.Dir
	}
	w.pass(time.Minute)
	return dirs
}

// copyDir stops a peer, copies its directory, and starts the peer again.
func (w *world) copyDir(name, dir string) (copied string) {
	w.t.Helper()
	w.stop(name)
	copied = w.t.TempDir()
	must(0, os.CopyFS(copied, os.DirFS(dir)))
	must(w.try(conch.Config{Name: name, Dir: dir}))
	w.pass(time.Minute)
	return copied
}

// exposeDir is expose for a directory.
func (w *world) exposeDir(name, dir string) {
	w.t.Helper()
	must(w.try(conch.Config{Name: name, Dir: dir}))
	w.awaitVerdict(name)
	w.stop(name)
}

// recoverAt does what conch voters recover does.
func recoverAt(dirs ...string) *state.Plan {
	plan := must(state.PlanRecovery(dirs, 0, time.Now()))
	must(0, state.Recover(dirs[0], plan.Recovery))
	return plan
}

func (w *world) token(at string) conch.Token {
	hold := must(w.peers[at].Mutex("x").Lock(w.t.Context()))
	must(0, hold.Unlock())
	return hold.Token()
}

func TestOldCopiesOfTwoVotersAtOnce(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		dirs := w.onDirectories(false, "a", "b", "c")
		w.setNote("a", "before")
		b, c := w.copyDir("b", dirs["b"]), w.copyDir("c", dirs["c"])
		w.setNote("a", "after")
		before := w.token("a")
		w.crash("b")
		w.crash("c")
		w.exposeDir("b", b)
		w.exposeDir("c", c)
		w.wantWait(conch.Config{Name: "b", Dir: b})
		w.wantWait(conch.Config{Name: "c", Dir: c})

		w.stop("a")
		if plan := recoverAt(dirs["a"], b, c); plan.HasMajority() {
			t.Errorf("the plan finds a majority: %+v", plan)
		}
		must(w.try(conch.Config{Name: "a", Dir: dirs["a"]}))
		// The new cluster does not replace the records of b, and a second recovery is no way out.
		w.wantWait(conch.Config{Name: "b", Dir: b}, "has made a new cluster", "a majority on another machine", "join again with an invitation")
		w.start(w.invite("a", conch.Invite{Reusable: true}), "b", "c")
		w.wantWhole()
		w.wantNote("c", "after")
		if after := w.token("c"); after <= before {
			t.Errorf("token %d follows %d", after, before)
		}
	})
}

// Only b and the copy of c have the note, and the disk of b damages it. Then b waits for the records
// of c, and c for its admission, although a and b are a majority.
func TestOldCopyBesideADamagedVoter(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		dirs := w.onDirectories(false, "a", "b", "c")
		w.stop("a")
		w.setNote("b", "newest")
		old := conch.Config{Name: "c", Dir: w.copyDir("c", dirs["c"])}
		w.crash("c")
		w.exposeDir("c", old.Dir)

		w.stop("b")
		file := filepath.Join(dirs["b"], state.File)
		must(0, os.WriteFile(file, bytes.ReplaceAll(must(os.ReadFile(file)), []byte("newest"), []byte("broken")), 0o600))
		for _, name := range []string{"a", "b"} {
			must(w.try(conch.Config{Name: name, Dir: dirs[name]}))
		}
		w.wantWait(old, "copy their records")

		w.stop("a", "b")
		if plan := recoverAt(dirs["a"], dirs["b"], old.Dir); plan.HasMajority() {
			t.Errorf("the plan finds a majority: %+v", plan)
		}
		must(w.try(conch.Config{Name: "a", Dir: dirs["a"]}))
		w.wantNote("a", "newest")
	})
}

// A clone takes the address of the only voter for a while, so the verdict hits the original. No other
// directory has its note.
func TestOldCopyOfTheOnlyVoter(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		dirs := w.onDirectories(true, "a", "s")
		clone := w.copyDir("a", dirs["a"])
		w.setNote("a", "newest")
		w.stop("a")
		w.SetCut("a", "s", true)
		_ = must(w.try(conch.Config{Name: "a", Dir: clone})).Close()
		w.SetCut("a", "s", false)
		lock(t, must(w.try(conch.Config{Name: "a", Dir: clone})))
		w.pass(time.Minute)
		w.stop("a")

		original := conch.Config{Name: "a", Dir: dirs["a"]}
		w.exposeDir("a", original.Dir)
		w.wantWait(original, "too few voters besides a")

		w.stop("s")
		recoverAt(original.Dir)
		must(w.try(original))
		w.wantNote("a", "newest")
	})
}

// The copy was made before the spares got their votes.
func TestOldCopyFromWhenItWasTheOnlyVoter(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		invitation := w.found("a")
		w.start(invitation, "b", "c")
		if voters := w.config("a").Voters(); len(voters) != 1 {
			t.Fatalf("the voters are already %v", voters)
		}
		rollBack := w.Snapshot("a")
		w.wantWhole()
		w.snapshot("a")()
		rollBack()

		w.expose("a")
		w.start("", "a")
		w.wantWhole()
	})
}

// With two voters, the other one is no majority. The operator forgets to stop the peer that waits.
func TestOldCopyIsRecoveredWhileItWaits(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		dirs := w.onDirectories(false, "a", "b")
		old := conch.Config{Name: "b", Dir: w.copyDir("b", dirs["b"])}
		w.setNote("a", "after")
		w.crash("b")
		w.exposeDir("b", old.Dir)

		ended := make(chan error, 1)
		go func() {
			_, err := w.tryFor(10*time.Minute, old)
			ended <- err
		}()
		w.pass(time.Minute)
		advice := statedir.Dir{Path: old.Dir, State: statedir.Member}.Advice()
		if !strings.Contains(advice, "too few voters besides b") || !strings.Contains(advice, "conch voters recover") {
			t.Errorf("conch status says: %s", advice)
		}

		w.stop("a")
		recoverAt(old.Dir, dirs["a"])
		if err := <-ended; err == nil || !strings.Contains(err.Error(), "start the peer again") {
			t.Errorf("the wait ends with %v", err)
		}
		must(w.try(old))
		w.wantNote("b", "after")
	})
}

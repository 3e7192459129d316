package join_test

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/internal/join"
	"github.com/conchlock/conch/internal/state"
)

func keysIn(dir string) []byte { return must(os.ReadFile(filepath.Join(dir, join.File))) }

// wantMember checks that a directory is still that of a member that works.
func (w *world) wantMember(name, dir string) {
	w.t.Helper()
	p, err := w.try(conch.Config{Name: name, Dir: dir})
	if err != nil {
		w.t.Fatal(err)
	}
	lock(w.t, p)
}

// The second process finds the directory empty, and goes on when it has become a member's.
func TestSecondProcessKeepsTheKeys(t *testing.T) {
	t.Run("init", func(t *testing.T) {
		inWorld(t, func(t *testing.T, w *world) {
			dir, second := t.TempDir(), make(chan error)
			go func() {
				w.pass(time.Second)
				_, err := w.Init(t.Context(), conch.Config{Name: "z", Dir: dir})
				second <- err
			}()
			must(w.Init(t.Context(), conch.Config{Name: "a", Dir: dir}))
			wantRefusal(t, <-second, "Dir", "meanwhile")
			w.wantMember("a", dir)
		})
	})
	t.Run("join", func(t *testing.T) {
		inWorld(t, func(t *testing.T, w *world) {
			w.found("a")
			dir, invitation, second := t.TempDir(), w.invite("a", conch.Invite{}), make(chan error)
			w.SetCut("z", "a", true)
			go func() {
				_, err := w.try(conch.Config{Name: "z", Dir: dir, Invitation: invitation})
				second <- err
			}()
			w.pass(time.Second)
			_ = must(w.try(conch.Config{Name: "b", Dir: dir, Invitation: invitation})).Close()
			w.SetCut("z", "a", false)
			if <-second == nil {
				t.Error("both have joined")
			}
			w.wantMember("b", dir)
		})
	})
}

func TestMemberWithoutItsStateFile(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.found("a")
		cfg := conch.Config{Name: "b", Dir: t.TempDir(), Invitation: w.invite("a", conch.Invite{})}
		_ = must(w.try(cfg)).Close()
		must(0, os.Remove(filepath.Join(cfg.Dir, state.File)))
		before := keysIn(cfg.Dir)

		_, err := w.try(cfg)
		wantRefusal(t, err, "Invitation", "has been used")
		if after, _ := os.ReadFile(filepath.Join(cfg.Dir, join.File)); !bytes.Equal(after, before) {
			t.Error("a refused invitation has changed the keys")
			must(0, os.WriteFile(filepath.Join(cfg.Dir, join.File), before, 0o600))
		}

		w.stop("a") // So nobody calls.
		_, err = w.Init(t.Context(), conch.Config{Name: "b", Dir: cfg.Dir})
		wantRefusal(t, err, "Dir", "second cluster", "conch join")
		cfg.Invitation = foundingFile("b.invalid")
		if _, err := w.tryFor(10*time.Second, cfg); err == nil {
			t.Error("a founding file has founded a second cluster")
		}
	})
}

func TestLeavingDeletesTheKeyOfTheCA(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		dir := t.TempDir()
		b := must(w.try(conch.Config{Name: "b", Dir: dir, Invitation: w.found("a")}))
		hasCA := func() bool { return bytes.Contains(keysIn(dir), []byte(`"authorities"`)) }
		before := hasCA()
		await(t, "b to connect", func() bool { return b.Ready() == nil })
		must(b.Leave(t.Context(), by()))
		if wantRemoved(t, b); !before || hasCA() {
			t.Errorf("it had the key: %v, and still has it: %v", before, hasCA())
		}
	})
}

// A directory keeps the numbers that it took from the wall clock, so waiting alone does not help.
func TestRejoinWithSlowClock(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.found("a")
		cfg := conch.Config{Name: "b", Dir: t.TempDir(), Invitation: w.invite("a", conch.Invite{Reusable: true})}
		_ = must(w.try(cfg)).Close()
		record := must(state.Inspect(cfg.Dir)).Record
		must(0, os.Remove(filepath.Join(cfg.Dir, state.File)))
		must(0, state.Enter(cfg.Dir, "b", record, time.Now().Add(time.Minute)))
		lock(t, must(w.try(cfg)))
		w.stop("b")

		cfg.Dir = t.TempDir()
		b := must(w.try(cfg))
		w.pass(2 * time.Minute)
		const advice = "correct the wall clock first, then empty the directory, and join again with an invitation"
		if err := b.Err(); err == nil || !strings.Contains(err.Error(), advice) {
			t.Errorf("got %v", err)
		}
		w.stop("b")
		cfg.Dir = t.TempDir()
		lock(t, must(w.try(cfg)))
	})
}

//go:build unix

package join_test

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/view"
)

// wantStoreWarning waits for a probe, and checks what a learns about the store of a voter.
func (w *world) wantStoreWarning(voter string, kind view.ProblemKind, advice string) {
	w.t.Helper()
	w.pass(15 * time.Second)
	got := must(w.peers["a"].Look(w.t.Context(), "")).Warnings
	if len(got) != 1 || got[0].Peer != voter || got[0].Kind != kind || !strings.Contains(got[0].Text, advice) {
		w.t.Errorf("got %+v, want %s at %s with %q", got, kind, voter, advice)
	}
}

func TestOnlyARenamedDirectoryAllowsARestart(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		invitation, dir := w.found("a"), filepath.Join(t.TempDir(), "b")
		b := must(w.try(conch.Config{Name: "b", Dir: dir, Invitation: invitation}))
		w.start(invitation, "c")
		w.awaitVoters("a", "[a b c]")
		want := func(kind view.ProblemKind, advice string, safe bool) {
			t.Helper()
			w.wantStoreWarning("b", kind, advice)
			if stop := b.Status().CanStop(); stop.Safe != safe {
				t.Errorf("with the advice %q, CanStop returns %+v", advice, stop)
			}
			if stop := w.peers["a"].Status().CanStopAny(); stop.Safe != safe || strings.Contains(stop.Reason, "b must not stop") == safe {
				t.Errorf("with the advice %q, CanStopAny at another peer returns %+v", advice, stop)
			}
		}
		must(0, os.Rename(dir, dir+".old"))
		want(view.ProblemStateMoved, "restart the peer with the new path", true)
		must(0, os.CopyFS(dir, os.DirFS(dir+".old")))
		want(view.ProblemStateDeleted, "Put the original", false)
		must(0, os.RemoveAll(dir+".old"))
		want(view.ProblemStateDeleted, "do not stop this peer yet", false)
	})
}

// The job runs after the deletion, so no copy of the directory has its record.
func TestAdviceForADeletedDirectoryKeepsHoldsAndRecords(t *testing.T) {
	for voters, others := range map[string][]string{"[a b]": nil, "[a b c]": {"c"}} {
		inWorld(t, func(t *testing.T, w *world) {
			invitation, dir := w.found("a"), t.TempDir()
			must(w.try(conch.Config{Name: "b", Dir: dir, Invitation: invitation}))
			w.start(invitation, others...)
			w.awaitVoters("a", voters)
			must(0, os.RemoveAll(dir))
			w.wantStoreWarning("b", view.ProblemStateDeleted, "conch remove b")
			hold, runs := must(w.peers["a"].Mutex("held").Lock(t.Context())), 0
			job := func() error {
				return w.peers["b"].Mutex("job").With(conch.Once("v2")).Do(t.Context(), func(context.Context, conch.Token) error {
					runs++
					return nil
				})
			}
			must(0, job())

			must(w.peers["a"].Remove(t.Context(), conch.Removal{Name: "b"}, by()))
			w.stop("b")
			w.pass(time.Minute)
			must(w.try(conch.Config{Name: "b", Dir: t.TempDir(), Invitation: w.invite("a", conch.Invite{})}))
			w.awaitVoters("b", voters)
			if err := job(); runs != 1 || !errors.Is(err, conch.ErrDone) {
				t.Errorf("%s: the job has run %d times: %v", voters, runs, err)
			}
			if err := hold.Unlock(); err != nil {
				t.Errorf("%s: %v", voters, err)
			}
		})
	}
}

func TestOnlyVoterWithADeletedDirectoryIsToldToMakeABackup(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		cfg := conch.Config{Name: "a", Dir: t.TempDir()}
		must(w.Init(t.Context(), cfg))
		must(w.try(cfg))
		must(0, os.RemoveAll(cfg.Dir))
		w.wantStoreWarning("a", view.ProblemStateDeleted, "conch backup")
	})
}

package apitest

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/conchtest"
	"github.com/conchlock/conch/internal/testkit/longtest"
	"github.com/conchlock/conch/view"
)

func wantPruned(t *testing.T, k editor, what conch.Pruning, want view.Pruned) {
	t.Helper()
	if got, err := k.Prune(t.Context(), what, operator); err != nil || got != want {
		t.Errorf("%+v: got %+v, want %+v: %v", what, got, want, err)
	}
}

func TestPruneNotes(t *testing.T) {
	withKinds(t, func(t *testing.T, c kindCluster, k editor) {
		for _, lock := range []string{"bill", "bill-1", "bill-2", "bill-held"} {
			setNote(t, k, lock, "note")
		}
		c.runs(k, "bill-1", "key")
		holdOf(t, c.mutex(c.Peer("b"), "bill-held"))
		wantPruned(t, k, conch.Pruning{Prefix: "bill-", Notes: true, DryRun: true}, view.Pruned{Removed: 3})
		wantPruned(t, k, conch.Pruning{Prefix: "bill-", Notes: true}, view.Pruned{Removed: 2, Busy: 1})
		for lock, want := range map[string]string{"bill": "note", "bill-1": "", "bill-2": "", "bill-held": "note"} {
			wantNote(t, k, lock, want)
		}
		if c.runs(k, "bill-1", "key") {
			t.Error("the job has lost its record with its note")
		}
		c.Crash("b")
		c.Crash("c")
		if _, err := k.Prune(t.Context(), conch.Pruning{Prefix: "other", Notes: true, DryRun: true}, operator); !errors.Is(err, conch.ErrIncomplete) {
			t.Errorf("without a majority: %v", err)
		}
	})
}

func TestPruneJobs(t *testing.T) {
	withKinds(t, func(t *testing.T, c kindCluster, k editor) {
		for _, lock := range []string{"other", "x-old", "x-paused", "x-failed"} {
			c.runs(k, lock, "key")
		}
		setNote(t, k, "x-old", "note")
		for lock, length := range map[string]time.Duration{"x-paused": 0, "x-once-paused": time.Second} {
			if _, err := k.PauseJob(t.Context(), lock, 0, length, operator); err != nil {
				t.Fatal(err)
			}
		}
		<-time.After(time.Minute)
		c.runs(k, "x-new", "key")
		if err := c.mutex(k, "x-failed").Do(t.Context(), fail, conch.Once("next")); err == nil {
			t.Fatal("the job has not failed")
		}
		c.release("x-failed")
		wantPruned(t, k, conch.Pruning{Prefix: "x-", Jobs: true, OlderThan: 30 * time.Second}, view.Pruned{Removed: 2})
		if list, _ := jobsOf(t, k, ""); len(list.Jobs) != 4 || !c.runs(k, "x-old", "key") {
			t.Errorf("all jobs but x-old should stay: %+v", list.Jobs)
		}
		wantNote(t, k, "x-old", "note")
		wantPruned(t, k, conch.Pruning{Jobs: true}, view.Pruned{Removed: 4})
	})
}

// Counts of attempts have no dates. If they were pruned, a key that has just used up its attempts would run again.
func TestPruneKeepsCountsOfUnknownAge(t *testing.T) {
	withKinds(t, func(t *testing.T, c kindCluster, k editor) {
		for _, key := range []string{"first", "second"} {
			if err := c.mutex(k, "x").Do(t.Context(), fail, conch.Once(key), conch.WithAttempts(1)); err == nil {
				t.Fatal("the job has not failed")
			}
		}
		c.release("x")
		if _, err := k.Forget(t.Context(), "x", 0, "second", operator); err != nil {
			t.Fatal(err)
		}
		wantPruned(t, k, conch.Pruning{Jobs: true, OlderThan: time.Hour}, view.Pruned{})
		wantPruned(t, k, conch.Pruning{Jobs: true}, view.Pruned{Removed: 1})
	})
}

// A job that runs while Prune waits for its lock is no longer old.
func TestPruneJudgesAgain(t *testing.T) {
	withKinds(t, func(t *testing.T, c kindCluster, k editor) {
		c.runs(k, "x", "old")
		<-time.After(time.Minute)
		hold, done := holdOf(t, c.mutex(c.Peer("b"), "x")), make(chan struct{})
		go func() { // This job waits ahead of Prune, and has no record yet.
			if err := c.mutex(c.Peer("c"), "x").Do(t.Context(), succeed, conch.Once("new")); err != nil {
				t.Error(err)
			}
			c.release("x")
		}()
		<-time.After(time.Second)
		go func() {
			defer close(done)
			wantPruned(t, k, conch.Pruning{Jobs: true, OlderThan: 30 * time.Second}, view.Pruned{})
		}()
		<-time.After(time.Second)
		if err := hold.Unlock(); err != nil {
			t.Error(err)
		}
		if <-done; c.runs(k, "x", "new") {
			t.Error("the job has run twice")
		}
	})
}

// Jobs go on in a store that notes have filled. Its backup can be restored, although it is larger than the
// limit, and pruning makes room again.
func TestFullStore(t *testing.T) {
	t.Parallel()
	longtest.SkipUnlessDeep(t)
	synctest.Test(t, func(t *testing.T) {
		const keys = 150
		p, note := conchtest.New(t, 1).Peer("a"), bytes.Repeat([]byte("n"), conch.MaxNote)
		key := func(i int) string { return fmt.Sprint(strings.Repeat("k", 100), i) }
		runs(t, p, "a-job", key(0))
		runs(t, p, "z-job", key(0))
		notes := 0
		for ; p.SetNote(t.Context(), fmt.Sprintf("bill-%05d", notes), 0, note, operator) == nil; notes++ {
		}
		for i := 1; i < keys; i++ {
			if !runs(t, p, "a-job", key(i)) || !runs(t, p, "z-job", key(i)) {
				t.Fatalf("run %d is skipped", i)
			}
		}
		var file bytes.Buffer
		if _, err := p.Backup(t.Context(), &file, operator); err != nil {
			t.Fatal(err)
		}
		fresh := conchtest.New(t, 1).Peer("a")
		if r, err := fresh.Restore(t.Context(), &file, operator); err != nil || r.Changed != notes+2 {
			t.Fatalf("restored %d of %d: %v", r.Changed, notes+2, err)
		}
		for i := range keys {
			if runs(t, fresh, "a-job", key(i)) {
				t.Fatalf("run %d was not restored", i)
			}
		}
		if err := fresh.SetNote(t.Context(), "new", 0, note, operator); !errors.Is(err, conch.ErrNotesFull) {
			t.Errorf("a note in a full store: %v", err)
		}
		wantPruned(t, fresh, conch.Pruning{Prefix: "bill-00", Notes: true}, view.Pruned{Removed: 1000})
		setNote(t, fresh, "new", string(note))
	})
}

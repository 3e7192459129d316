package apitest

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/conchtest"
	"github.com/conchlock/conch/internal/testkit/longtest"
	"github.com/conchlock/conch/view"
)

// editor has the methods for records that a peer and a client share.
type editor interface {
	conch.Locks
	Jobs(context.Context, string) (view.Jobs, error)
	History(context.Context, string) (view.History, error)
	Forget(context.Context, string, conch.Token, string, conch.Request) (bool, error)
	PauseJob(context.Context, string, conch.Token, time.Duration, conch.Request) (bool, error)
	StorePause(context.Context, string, conch.Pausing, conch.Request) (view.Paused, error)
	ResumeJob(context.Context, string, conch.Token, conch.Request) (bool, error)
	Note(context.Context, string, conch.Token) ([]byte, error)
	SetNote(context.Context, string, conch.Token, []byte, conch.Request) error
	Backup(context.Context, io.Writer, conch.Request) (int, error)
	Restore(context.Context, io.Reader, conch.Request) (view.Restored, error)
	Prune(context.Context, conch.Pruning, conch.Request) (view.Pruned, error)
}

var operator = conch.Request{By: "the operator"}

// threeVoters starts the voters a, b and c, and d, which has no vote.
func threeVoters(t *testing.T) *conchtest.Cluster {
	return conchtest.New(t, 4, func(cfg *conch.Config) { cfg.Voters = []string{"a", "b", "c"} })
}

func editors() map[string]func(*conchtest.Cluster) editor {
	return map[string]func(*conchtest.Cluster) editor{
		"voter":  func(c *conchtest.Cluster) editor { return c.Peer("a") },
		"guest":  func(c *conchtest.Cluster) editor { return c.Peer("d") },
		"client": func(c *conchtest.Cluster) editor { return c.Client("a") },
	}
}

// withEditors runs a test in virtual time with a voter, with a peer without a vote, and with a client.
func withEditors(t *testing.T, test func(t *testing.T, c *conchtest.Cluster, k editor)) {
	t.Parallel()
	for name, open := range editors() {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := threeVoters(t)
				test(t, c, open(c))
			})
		})
	}
}

// runs reports whether a job has run, and was not done before.
func runs(t *testing.T, at conch.Locks, lock, key string) bool {
	t.Helper()
	err := at.Mutex(lock).Do(t.Context(), func(context.Context, conch.Token) error { return nil }, conch.Once(key))
	if err != nil && !errors.Is(err, conch.ErrDone) {
		t.Fatal(err)
	}
	return err == nil
}

func setNote(t *testing.T, k editor, lock, note string) {
	t.Helper()
	if err := k.SetNote(t.Context(), lock, 0, []byte(note), operator); err != nil {
		t.Fatal(err)
	}
}

func wantNote(t *testing.T, k editor, lock, want string) {
	t.Helper()
	if note, err := k.Note(t.Context(), lock, 0); err != nil || string(note) != want {
		t.Errorf("the note of %s is %.30q, %v; want %.30q", lock, note, err, want)
	}
}

func holdOf(t *testing.T, m *conch.Mutex, options ...conch.Option) *conch.Hold {
	t.Helper()
	h, err := m.Lock(t.Context(), options...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = h.Unlock() })
	return h
}

func jobsOf(t *testing.T, k editor, prefix string) (list view.Jobs, names string) {
	t.Helper()
	list, err := k.Jobs(t.Context(), prefix)
	if err != nil {
		t.Fatal(err)
	}
	for _, j := range list.Jobs {
		names += j.Name + ";"
	}
	return list, names
}

func TestJobsAreListed(t *testing.T) {
	withKinds(t, func(t *testing.T, c kindCluster, k editor) {
		for _, lock := range []string{"bill", "bill b", "bills", "audit"} {
			c.runs(c.Peer("b"), lock, "1")
		}
		setNote(t, k, "bill a", "no job")
		synctest.Wait() // A majority without a may have confirmed the records.
		c.Cut("a")
		c.Settle()
		c.runs(c.Peer("b"), "audit", "2")
		c.runs(c.Peer("b"), "zone", "1")
		c.Stop("b") // So a never hears of these.
		c.Heal()
		c.Settle()
		for prefix, want := range map[string]string{"": "audit;bill;bill b;bills;zone;", "bill": "bill;bill b;bills;", "bill ": "bill b;", "c": ""} {
			if list, names := jobsOf(t, k, prefix); names != want || list.Incomplete != "" || len(list.Silent) != 1 {
				t.Errorf("prefix %q: %s %+v", prefix, names, list)
			}
		}
		if list, _ := jobsOf(t, k, "audit"); len(list.Jobs) != 1 || list.Jobs[0].Success.Key != "2" {
			t.Errorf("an old record is shown: %+v", list.Jobs)
		}

		c.Stop("c")
		c.Settle()
		if list, names := jobsOf(t, k, ""); !strings.HasPrefix(names, "audit;") || !strings.Contains(list.Incomplete, "c: ") {
			t.Errorf("without a majority: %s %+v", names, list)
		}
		if _, err := k.Note(t.Context(), "bill a", 0); !errors.Is(err, conch.ErrIncomplete) {
			t.Errorf("a note without a majority: %v", err)
		}
		var file bytes.Buffer
		if _, err := k.Backup(t.Context(), &file, operator); !errors.Is(err, conch.ErrIncomplete) || file.Len() > 0 {
			t.Errorf("a backup without a majority: %v, %d bytes", err, file.Len())
		}
	})
}

// A run without a result goes on as long as its hold does, and has failed after that.
func TestJobsRunning(t *testing.T) {
	withKinds(t, func(t *testing.T, c kindCluster, k editor) {
		holdOf(t, c.mutex(c.Peer("b"), "x"), conch.Once("1"))
		time.Sleep(time.Minute)
		if list, _ := jobsOf(t, k, ""); len(list.Jobs) != 1 || list.Jobs[0].Running == nil || list.Jobs[0].Failing {
			t.Fatalf("while it runs: %+v", list.Jobs)
		}
		c.Crash("b")
		time.Sleep(time.Minute + c.kind.Outlives())
		c.release("x") // Until then, the silent peer may still run a step.
		if list, _ := jobsOf(t, k, ""); list.Jobs[0].Running != nil || !list.Jobs[0].Failing {
			t.Errorf("after the crash: %+v", list.Jobs)
		}
	})
}

func TestForget(t *testing.T) {
	withKinds(t, func(t *testing.T, c kindCluster, k editor) {
		b := c.Peer("b")
		forget := func(key string, want bool) {
			t.Helper()
			if found, err := k.Forget(t.Context(), "x", 0, key, operator); err != nil || found != want {
				t.Errorf("forget %q: %t, %v", key, found, err)
			}
		}
		c.runs(b, "x", "1")
		c.runs(b, "x", "2")
		setNote(t, k, "x", "stays")
		forget("1", true)
		forget("3", false)
		if !c.runs(b, "x", "1") || c.runs(b, "x", "2") {
			t.Error("only the forgotten key must run again")
		}
		forget("", true)
		if _, names := jobsOf(t, k, ""); names != "" {
			t.Errorf("%s is still listed", names)
		}
		wantNote(t, k, "x", "stays")
		if _, err := k.Forget(t.Context(), "x", 0, "1", conch.Request{}); err == nil {
			t.Error("a request needs no author")
		}
	})
}

// A note changes only within the hold whose token is given, or once the lock is free.
func TestNoteWithinAHold(t *testing.T) {
	withKinds(t, func(t *testing.T, c kindCluster, k editor) {
		h := holdOf(t, c.mutex(c.Client("b"), "x"))
		time.Sleep(time.Second) // It has a ticket by now.
		if err := k.SetNote(t.Context(), "x", h.Token(), []byte("inside"), operator); err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if err := k.SetNote(ctx, "x", 0, []byte("outside"), operator); !errors.Is(err, conch.ErrNotAcquired) {
			t.Errorf("without a token: %v", err)
		}
		if err := k.SetNote(t.Context(), "x", h.Token()+1, []byte("another"), operator); !errors.Is(err, conch.ErrNotHeld) {
			t.Errorf("with another token: %v", err)
		}
		own, err1 := h.Note(t.Context())
		within, err2 := k.Note(t.Context(), "x", h.Token())
		if err := errors.Join(err1, err2, h.Unlock()); err != nil || string(own) != "inside" || string(within) != "inside" {
			t.Errorf("read %q and %q: %v", own, within, err)
		}
		if err := k.SetNote(t.Context(), "x", h.Token(), []byte("late"), operator); !errors.Is(err, conch.ErrNotHeld) {
			t.Errorf("after the hold: %v", err)
		}

		c.release("x")
		reader, err := c.Peer("c").RWMutex("x").RLock(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		if err := k.SetNote(t.Context(), "x", reader.Token(), []byte("shared"), operator); err == nil {
			t.Error("a sharer has set the note")
		}
		if note, err := k.Note(t.Context(), "x", reader.Token()); errors.Join(err, reader.Unlock()) != nil || string(note) != "inside" {
			t.Errorf("a sharer reads %q, %v", note, err)
		}
		setNote(t, k, "x", "")
		wantNote(t, k, "x", "")
	})
}

func TestEditsAreAudited(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	p, err := conch.Join(t.Context(), conch.Config{Name: "a", Peers: addresses(t, 1), Dir: dir, TTL: long})
	if err != nil {
		t.Fatal(err)
	}
	defer p.Close()
	var file bytes.Buffer
	setNote(t, p, "x", "secret")
	_, err1 := p.Forget(t.Context(), "x", 0, "2026", conch.Request{By: "me", Reason: "why not"})
	_, err2 := p.Backup(t.Context(), &file, operator)
	_, err3 := p.Restore(t.Context(), &file, operator)
	_, err4 := p.Prune(t.Context(), conch.Pruning{Prefix: "x", Notes: true}, operator)
	wantPruned(t, p, conch.Pruning{Prefix: "no match", Notes: true}, view.Pruned{})
	log, err := os.ReadFile(filepath.Join(dir, "audit.log"))
	if err := errors.Join(err1, err2, err3, err4, err); err != nil || bytes.Contains(log, []byte("secret")) || bytes.Contains(log, []byte("no match")) {
		t.Fatalf("%v\n%s", err, log)
	}
	for _, want := range []string{`"note set asked for","lock":"x","by":"the operator"`, `"forget asked for","lock":"x","key":"2026","by":"me","reason":"why not"`, `"backup asked for"`, `"restore asked for","locks":["x"]`,
		`"prune notes asked for","prefix":"x","count":1,"by":"the operator"`} {
		if !bytes.Contains(log, []byte(want)) {
			t.Errorf("the audit log lacks %s:\n%s", want, log)
		}
	}
}

// The voters' pages end at different locks if each of them has missed other notes.
func TestBackupOfManyPages(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const locks = 900
		note := func(i int) string { return fmt.Sprintf("%4000d", i) }
		old := threeVoters(t)
		for part, absent := range []string{"a", "b", "c"} {
			old.Cut(absent) // After a restart, the voter would copy what it has missed.
			for i := part; i < locks; i += 3 {
				setNote(t, old.Peer("d"), fmt.Sprint(i*i), note(i))
			}
			old.Heal()
			old.Settle()
		}
		old.Stop("b")
		var file bytes.Buffer
		if n, err := old.Client("a").Backup(t.Context(), &file, operator); err != nil || n != locks {
			t.Fatalf("saved %d: %v", n, err)
		}
		fresh := threeVoters(t)
		if r, err := fresh.Client("d").Restore(t.Context(), &file, operator); err != nil || r.Changed != locks {
			t.Fatalf("restored %+v: %v", r, err)
		}
		for i := range locks {
			wantNote(t, fresh.Peer("a"), fmt.Sprint(i*i), note(i))
		}
	})
}

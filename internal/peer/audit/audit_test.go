package audit

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"runtime/debug"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch/internal/testkit/system"
)

// kept returns the lines of a log as ACTION LOCK IDENTITY REPEATED.
func kept(t *testing.T, dir string) (lines []string) {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(dir, "audit.log"))
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(text)) {
		var e struct {
			Event, Peer, Action, Lock, Identity string
			TS                                  time.Time
			Repeated                            int
		}
		if err := json.Unmarshal([]byte(line), &e); err != nil || e.Event != "refused" || e.Peer != "a" || e.TS.IsZero() {
			t.Errorf("%s: %v", line, err)
		}
		lines = append(lines, strings.TrimSuffix(fmt.Sprintf("%s %s %s %d", e.Action, e.Lock, e.Identity, e.Repeated), " 0"))
	}
	return lines
}

// A refusal is kept at once; what is repeated is counted, and fills no disk.
func TestRefusals(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		r := New("a", dir, slog.New(slog.DiscardHandler)).Refusals()
		expect := func(want ...string) {
			t.Helper()
			synctest.Wait()
			if got := kept(t, dir); strings.Join(got, "\n") != strings.Join(want, "\n") {
				t.Errorf("kept %q, want %q", got, want)
			}
		}
		for range 1000 {
			r.Add(Refusal{"user:anna", "take", "x"})
		}
		r.Add(Refusal{"user:anna", "see", "x"})
		expect("take x user:anna", "see x user:anna")
		time.Sleep(countTime)
		expect("take x user:anna", "see x user:anna", "take x user:anna 999")
		time.Sleep(time.Hour)
		r.Add(Refusal{"user:anna", "take", "x"})
		r.Add(Refusal{"user:anna", "take", "x"})
		r.Close()
		expect("take x user:anna", "see x user:anna", "take x user:anna 999", "take x user:anna", "take x user:anna 1")
	})
}

// Whoever tries many locks fills no disk either.
func TestManyRefusals(t *testing.T) {
	dir := t.TempDir()
	r := New("a", dir, slog.New(slog.DiscardHandler)).Refusals()
	for i := range 10 * maxKinds {
		r.Add(Refusal{"user:anna", "take", fmt.Sprint(i)})
	}
	r.Close()
	lines := kept(t, dir)
	if len(lines) != maxKinds+2 || lines[len(lines)-1] != fmt.Sprintf("take  user:anna %d", 9*maxKinds-1) {
		t.Errorf("%d lines, %q", len(lines), lines[len(lines)-1])
	}
}

// A log that cannot be written refuses an end, and does not stop a refusal.
func TestNoDisk(t *testing.T) {
	dir := t.TempDir()
	if err := os.Mkdir(filepath.Join(dir, "audit.log"), 0o700); err != nil {
		t.Fatal(err)
	}
	l := New("a", dir, slog.New(slog.DiscardHandler))
	r := l.Refusals()
	r.Add(Refusal{"user:anna", "take", "x"})
	r.Close()
	if err := l.End("done", End{Lock: "x"}); err == nil || !strings.Contains(err.Error(), "cannot be written") {
		t.Error(err)
	}
}

// An entry leaves no file open.
func TestNothingStaysOpen(t *testing.T) {
	system.SkipOnWindows(t, "it has no /proc")
	defer debug.SetGCPercent(debug.SetGCPercent(-1)) // the collector would close it
	l := New("a", t.TempDir(), slog.New(slog.DiscardHandler))
	openAfterEntry := func() int {
		if err := l.End("done", End{}); err != nil {
			t.Fatal(err)
		}
		open, err := os.ReadDir("/proc/self/fd")
		if err != nil {
			t.Skip(err)
		}
		return len(open)
	}
	if first, second := openAfterEntry(), openAfterEntry(); second > first {
		t.Errorf("%d files are open, after %d", second, first)
	}
}

// An entry gets a line of its own after one that a crash has cut short.
func TestAfterHalfALine(t *testing.T) {
	l := New("a", t.TempDir(), slog.New(slog.DiscardHandler))
	const half = `{"ts":"20`
	if err := os.WriteFile(l.path, []byte(half), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := l.End("done", End{Lock: "x"}); err != nil {
		t.Fatal(err)
	}
	text, err := os.ReadFile(l.path)
	if first, rest, _ := strings.Cut(string(text), "\n"); err != nil || first != half || !json.Valid([]byte(rest)) {
		t.Errorf("the log is %q, %v", text, err)
	}
}

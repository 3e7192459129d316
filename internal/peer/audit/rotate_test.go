package audit

import (
	"encoding/json"
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/conchlock/conch/internal/testkit/system"
)

// small returns a log whose files are full after about ten entries.
func small(dir string) *Log {
	l := New("a", dir, slog.New(slog.DiscardHandler))
	l.limit = 1200
	return l
}

// endsIn returns the tokens of the ends in a log, the oldest first, and checks its size.
func endsIn(t *testing.T, l *Log) (tokens []uint64) {
	t.Helper()
	if files, err := os.ReadDir(filepath.Dir(l.path)); err != nil || len(files) > 3 {
		t.Errorf("the files are %v, %v", files, err)
	}
	for _, suffix := range []string{".2", ".1", ""} {
		text, err := os.ReadFile(l.path + suffix)
		if err != nil && !errors.Is(err, fs.ErrNotExist) || int64(len(text)) > l.limit {
			t.Fatalf("audit.log%s has %d bytes, %v", suffix, len(text), err)
		}
		for line := range strings.Lines(string(text)) {
			var e End
			if err := json.Unmarshal([]byte(line), &e); err != nil {
				t.Fatalf("%s: %v", line, err)
			}
			if e.Token != 0 {
				tokens = append(tokens, e.Token)
			} else if suffix == ".2" {
				t.Errorf("audit.log.2 has %s", line)
			}
		}
	}
	return tokens
}

func end(t *testing.T, l *Log, token uint64) {
	t.Helper()
	if err := l.End("done", End{Lock: "x", Token: token}); err != nil {
		t.Fatal(err)
	}
}

// No number of refusals fills the disk, or removes the record of a forced end.
func TestRefusalsDisplaceNoEnd(t *testing.T) {
	dir := t.TempDir()
	ends, refusals := small(dir), small(dir)
	for token := range uint64(3) {
		end(t, ends, token+1)
		for range 30 {
			refusals.refused(Refusal{Who: "user:anna", Lock: `"event":"end done"`}, 0)
		}
	}
	if got := endsIn(t, ends); !slices.Equal(got, []uint64{1, 2, 3}) {
		t.Errorf("the log has the ends %v", got)
	}
}

func TestOldestEndsGo(t *testing.T) {
	l := small(t.TempDir())
	const last = 60
	for token := range uint64(last) {
		end(t, l, token+1)
	}
	got := endsIn(t, l)
	if len(got) < 20 || len(got) == last {
		t.Errorf("the log has %d ends", len(got))
	}
	for i, token := range got {
		if token != uint64(last-len(got)+1+i) {
			t.Fatalf("the log has the ends %v", got)
		}
	}
}

// A log from a release without a limit is rotated whole.
func TestLargeLogStaysWhole(t *testing.T) {
	l := small(t.TempDir())
	old := strings.Repeat(`{"event":"refused"}`+"\n", 1000)
	if err := os.WriteFile(l.path, []byte(old), 0o600); err != nil {
		t.Fatal(err)
	}
	end(t, l, 1)
	if text, err := os.ReadFile(l.path + ".1"); string(text) != old {
		t.Errorf("audit.log.1 has %d bytes of %d, %v", len(text), len(old), err)
	}
}

// A rotation that fails is logged, and costs no entry.
func TestRotationFails(t *testing.T) {
	var logged strings.Builder
	l := small(t.TempDir())
	l.logger = slog.New(slog.NewTextHandler(&logged, nil))
	if err := os.Mkdir(l.path+".1", 0o700); err != nil {
		t.Fatal(err)
	}
	for token := range uint64(20) {
		end(t, l, token+1)
	}
	text, err := os.ReadFile(l.path)
	if n := strings.Count(string(text), "\n"); n != 20 || !strings.Contains(logged.String(), "cannot be rotated") {
		t.Errorf("%d entries, %v; logged:\n%s", n, err, &logged)
	}
}

// Under sudo, the directory belongs to another user.
func TestRotationWritesThroughNoLink(t *testing.T) {
	l, other := small(t.TempDir()), filepath.Join(t.TempDir(), "other")
	system.Symlink(t, other, l.path+endsSuffix)
	for token := range uint64(30) {
		end(t, l, token+1)
	}
	if _, err := os.Stat(other); err == nil || len(endsIn(t, l)) != 30 {
		t.Errorf("the link's target: %v; the log has the ends %v", err, endsIn(t, l))
	}
}

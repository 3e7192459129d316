package apitest

import (
	"bytes"
	"context"
	"errors"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/conchtest"
)

func backupOf(t *testing.T, k editor) string {
	t.Helper()
	var file strings.Builder
	if _, err := k.Backup(t.Context(), &file, operator); err != nil {
		t.Fatal(err)
	}
	return file.String()
}

// saved returns the backup of a cluster with two notes and two runs.
func saved(t *testing.T) string {
	c := threeVoters(t)
	setNote(t, c.Peer("a"), "cursor", "old")
	setNote(t, c.Peer("a"), "address", "old")
	runs(t, c.Peer("a"), "job", "1")
	runs(t, c.Peer("a"), "job", "2")
	return backupOf(t, c.Peer("d"))
}

func TestRestoreReplacesNothing(t *testing.T) {
	withKinds(t, func(t *testing.T, c kindCluster, k editor) {
		file := saved(t)
		setNote(t, k, "cursor", "new")
		c.runs(k, "job", "3")
		r, err := k.Restore(t.Context(), strings.NewReader(file), operator)
		if err != nil || r.Changed != 2 || r.Unchanged != 1 || !slices.Equal(r.Kept, []string{"cursor"}) {
			t.Errorf("got %+v, %v", r, err)
		}
		wantNote(t, k, "cursor", "new")
		wantNote(t, k, "address", "old")
		if list, _ := jobsOf(t, k, ""); list.Jobs[0].Success.Key != "3" || c.runs(k, "job", "1") || c.runs(k, "job", "3") {
			t.Errorf("a run is lost, or out of order: %+v", list.Jobs)
		}

		holdOf(t, c.mutex(c.Peer("b"), "address")) // It lacks nothing now, so it may be in use.
		if r, err := k.Restore(t.Context(), strings.NewReader(file), operator); err != nil || r.Changed != 0 {
			t.Errorf("again: %+v, %v", r, err)
		}
	})
}

func TestRestoreOfALockInUse(t *testing.T) {
	withKinds(t, func(t *testing.T, c kindCluster, k editor) {
		file := saved(t)
		holdOf(t, c.mutex(c.Peer("b"), "address"))
		r, err := k.Restore(t.Context(), strings.NewReader(file), operator)
		if !errors.Is(err, conch.ErrNotAcquired) || r.Changed != 2 || !slices.Equal(r.Busy, []string{"address"}) {
			t.Errorf("got %+v, %v", r, err)
		}
	})
}

// The new cluster's tokens start at 0. They rise in a term that goes on, at a peer that has missed the
// restore, and after all voters have crashed.
func TestRestoreRaisesTokens(t *testing.T) {
	t.Parallel()
	for name, after := range map[string]func(*conchtest.Cluster, *conch.Hold) *conch.Mutex{
		"again": func(c *conchtest.Cluster, h *conch.Hold) *conch.Mutex {
			_ = h.Unlock()
			return c.Peer("b").Mutex("busy")
		},
		"resting": func(c *conchtest.Cluster, _ *conch.Hold) *conch.Mutex { return c.Peer("b").Mutex("free") },
		"passed": func(c *conchtest.Cluster, h *conch.Hold) *conch.Mutex {
			c.Heal()
			c.Settle()
			time.AfterFunc(time.Second, func() { _ = h.Unlock() })
			return c.Peer("d").Mutex("busy")
		},
		"absent": func(c *conchtest.Cluster, _ *conch.Hold) *conch.Mutex {
			c.Heal()
			return c.Peer("d").Mutex("no memo")
		},
		"crash": func(c *conchtest.Cluster, _ *conch.Hold) *conch.Mutex {
			for _, voter := range []string{"a", "b", "c"} {
				c.Crash(voter)
				c.Restart(voter)
			}
			return c.Peer("a").Mutex("no memo")
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				old, c := threeVoters(t), threeVoters(t)
				for range 3 { // Each crash skips many tokens.
					for _, voter := range []string{"a", "b"} {
						old.Crash(voter)
						old.Restart(voter)
					}
					old.Settle()
					_ = holdOf(t, old.Peer("c").Mutex("no memo")).Unlock()
				}
				last, busy := holdOf(t, old.Peer("c").Mutex("no memo")).Token(), holdOf(t, c.Peer("b").Mutex("busy"))
				old.Settle()
				c.Cut("d")
				c.Settle()
				backup := backupOf(t, old.Peer("d"))
				_ = holdOf(t, c.Peer("b").Mutex("free")).Unlock() // Its term goes on for a while.
				if _, err := c.Peer("a").Restore(t.Context(), strings.NewReader(backup), operator); err != nil || busy.Token() > last {
					t.Fatalf("tokens %d and %d before: %v", last, busy.Token(), err)
				}
				if got := holdOf(t, after(c, busy)).Token(); got <= last {
					t.Errorf("token %d after %d", got, last)
				}
			})
		})
	}
}

func TestRestoreTakesAllVoters(t *testing.T) {
	withEditors(t, func(t *testing.T, c *conchtest.Cluster, k editor) {
		file := saved(t)
		c.Stop("c")
		c.Settle()
		if _, err := k.Restore(t.Context(), strings.NewReader(file), operator); !errors.Is(err, conch.ErrIncomplete) {
			t.Errorf("got %v", err)
		}
		wantNote(t, k, "cursor", "")
	})
}

// The fixture is a file of version 1 of the format. It was made in December 2026.
const fixture = "testdata/v1.backup"

func TestRestoreOfVersion1(t *testing.T) {
	withEditors(t, func(t *testing.T, _ *conchtest.Cluster, k editor) {
		file, err := os.ReadFile(fixture)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := k.Restore(t.Context(), bytes.NewReader(file), operator); err == nil || !strings.Contains(err.Error(), "set the clock") {
			t.Errorf("with a clock that is years behind: %v", err)
		}
		wantNote(t, k, "import", "")
		if token := holdOf(t, k.Mutex("x")).Token(); int64(token) > time.Now().UnixMicro() {
			t.Errorf("the token %d is ahead of the clock", token)
		}
	})
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(30 * 365 * 24 * time.Hour)
		file, err := os.ReadFile(fixture)
		if err != nil {
			t.Fatal(err)
		}
		for _, text := range []string{string(file), "\uFEFF" + strings.ReplaceAll(string(file), "\n", "\r\n") + "\r\n"} {
			p := threeVoters(t).Peer("a")
			if _, err := p.Restore(t.Context(), strings.NewReader(text), operator); err != nil {
				t.Fatal(err)
			}
			wantNote(t, p, "import", "row 4711")
			if list, names := jobsOf(t, p, ""); names != "invoices;report;" || list.Jobs[1].Failure.ExitCode != 3 || runs(t, p, "invoices", "2026-12") {
				t.Errorf("got %+v", list.Jobs)
			}
		}
	})
}

func TestRestoreStopsAtFirstBadLine(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		lines := strings.SplitAfter(saved(t), "\n")
		const many = `{"conch_backup":1,"locks":1000000,"token":5}` + "\n"
		p := threeVoters(t).Peer("a")

		for _, c := range []struct{ start, repeated, want string }{
			{many, "{}\n", "line 2 is damaged"},
			{many, `{"lock":"x","memo":"////"}` + "\n", "line 2 is damaged"},
			{many, lines[1], "line 3 is damaged"},
			{`{"conch_backup":1,"locks":1,"token":5}` + "\n" + lines[1], lines[2], "line 3 is damaged: the header counts 1"},
		} {
			file := strings.NewReader(c.start + strings.Repeat(c.repeated, 1<<20/len(c.repeated)))
			_, err := p.Restore(t.Context(), file, operator)
			if !errors.Is(err, conch.ErrBadBackup) || !strings.Contains(err.Error(), c.want) {
				t.Errorf("%.50q: got %v, want %q", c.repeated, err, c.want)
			}
			if read := file.Size() - int64(file.Len()); read > 1<<16 {
				t.Errorf("%.50q: %d bytes were read", c.repeated, read)
			}
		}
	})
}

func TestDamagedBackupChangesNothing(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		file := saved(t)
		damaged := []string{file + file, file + strings.Repeat("x", 1<<20), strings.Replace(file, `"conch_backup":1`, `"conch_backup":2`, 1)}
		for i := range len(file) - 1 {
			damaged = append(damaged, file[:i], file[:i]+string([]byte{file[i] ^ 1})+file[i+1:])
		}
		lines := strings.SplitAfter(file, "\n")
		damaged = append(damaged, strings.Join(slices.Delete(lines, 1, 2), ""))
		p := threeVoters(t).Peer("a")
		for _, text := range damaged {
			if _, err := p.Restore(context.Background(), strings.NewReader(text), operator); !errors.Is(err, conch.ErrBadBackup) {
				t.Fatalf("got %v for %.2000s", err, text)
			}
		}
		if after := backupOf(t, p); !strings.Contains(after, `"locks":0,"token":0`) {
			t.Errorf("the cluster has changed: %s", after)
		}
	})
}

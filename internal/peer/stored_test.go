package peer_test

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/conchlock/conch"
)

var operator = conch.Request{By: "the operator"}

// runIdle runs a test with fixed voters and with managed ones. Nobody competes for a lock.
func runIdle(t *testing.T, test func(c *cluster)) {
	for name, managed := range map[string]bool{"fixed": false, "managed": true} {
		t.Run(name, func(t *testing.T) {
			run(t, func(c *cluster) {
				c.idle.Store(true)
				pass(2 * ttl)
				test(c)
			}, func(cfg *conch.Config) { cfg.Managed = managed })
		})
	}
}

// soon returns a context that ends if the voters keep a call waiting.
func (c *cluster) soon() context.Context {
	ctx, cancel := context.WithTimeout(c.t.Context(), 10*ttl)
	c.t.Cleanup(cancel)
	return ctx
}

func (c *cluster) setNote(at, lock, note string) {
	c.t.Helper()
	if err := c.peers[at].SetNote(c.soon(), lock, 0, []byte(note), operator); err != nil {
		c.t.Fatal(err)
	}
}

// jobRuns reports whether a job has run, and was not done before.
func (c *cluster) jobRuns(at, key string) bool {
	c.t.Helper()
	err := c.peers[at].Mutex("job").Do(c.soon(), func(context.Context, conch.Token) error { return nil }, conch.Once(key))
	if err != nil && !errors.Is(err, conch.ErrDone) {
		c.t.Fatal(err)
	}
	return err == nil
}

// Only a and b have the records. While a is down, and b has lost its disk, nobody may deny them.
func TestWipedVoterDoesNotVouchForRecords(t *testing.T) {
	runIdle(t, func(c *cluster) {
		c.stop("c")
		c.setNote("a", "import", "4711")
		c.jobRuns("a", "december")
		c.stop("a")
		c.stop("b")
		c.Wipe("b")
		c.start("b")
		c.start("c")
		pass(5 * ttl)
		for _, at := range []string{"b", "c"} {
			peer := c.peers[at]
			if note, err := peer.Note(c.soon(), "import", 0); !errors.Is(err, conch.ErrIncomplete) {
				c.t.Errorf("the note at %s is %q, %v", at, note, err)
			}
			if jobs, err := peer.Jobs(c.soon(), ""); err != nil || jobs.Incomplete == "" {
				c.t.Errorf("the jobs at %s are %+v, %v", at, jobs, err)
			}
			if locks, err := peer.Backup(c.soon(), io.Discard, operator); !errors.Is(err, conch.ErrIncomplete) {
				c.t.Errorf("a backup at %s has %d locks, %v", at, locks, err)
			}
		}
		c.start("a")
		pass(ttl)
		if note, err := c.peers["b"].Note(c.soon(), "import", 0); string(note) != "4711" {
			c.t.Errorf("with all voters, the note is %q, %v", note, err)
		}
	})
}

// Managed voters that have lost their disks do not count even if all voters answer.
func TestNoBackupFromAMinorityOfDisks(t *testing.T) {
	run(t, func(c *cluster) {
		c.install("b", "abc")
		c.install("c", "abc")
		pass(5 * ttl)
		if locks, err := c.peers["a"].Backup(c.soon(), io.Discard, operator); !errors.Is(err, conch.ErrIncomplete) {
			t.Errorf("the backup has %d locks, %v", locks, err)
		}
	})
}

// Only a and c know that the job is done, and then c is rolled back. Whichever voter answers it
// first, it has the record again before a stops.
func TestJobStaysDoneAfterSnapshot(t *testing.T) {
	for name, late := range map[string]bool{"a answers at once": false, "a answers late": true} {
		t.Run(name, func(t *testing.T) {
			runIdle(t, func(c *cluster) {
				if c.configs["a"].Managed {
					c.install("d", "abcd")
					c.become("a", "abcD") // The cluster leaves version 0.
				}
				rollBack := c.Snapshot("c")
				c.cut("b", "ac", true)
				pass(2 * ttl)
				c.jobRuns("a", "december")
				pass(2 * ttl)
				c.cut("b", "ac", false)
				c.crash("c")
				rollBack()
				c.cut("a", "c", late)
				c.start("c")
				pass(3 * ttl)
				c.cut("a", "c", false)
				pass(3 * ttl)
				c.stop("a")
				if c.jobRuns("b", "december") {
					c.t.Error("the job has run a second time")
				}
			})
		})
	}
}

// A write that has failed is on the disk of a alone. A removal by the others, which find nothing
// to remove, outranks it all the same.
func TestRemovalOutranksAFailedWrite(t *testing.T) {
	runIdle(t, func(c *cluster) {
		hold, err := c.peers["a"].Mutex("job").Lock(c.soon())
		if err != nil {
			c.t.Fatal(err)
		}
		c.cut("a", "bc", true)
		if hold.SetNote(c.soon(), []byte("old")) == nil {
			c.t.Fatal("a note was set without a majority")
		}
		c.crash("a")
		c.cut("a", "bc", false)
		c.setNote("b", "job", "")
		c.start("a")
		pass(3 * ttl)
		if note, err := c.peers["a"].Note(c.soon(), "job", 0); len(note) > 0 || err != nil {
			c.t.Errorf("after its removal, the note is %q, %v", note, err)
		}
	})
}

func TestRemovedNoteTakesNoRoom(t *testing.T) {
	runIdle(t, func(c *cluster) {
		used := c.peers["b"].Status().Store.Used
		for _, note := range []string{"paid", ""} {
			err := c.peers["a"].Mutex("order").DoHold(c.soon(), func(ctx context.Context, h *conch.Hold) error { return h.SetNote(ctx, []byte(note)) })
			if err != nil {
				c.t.Fatal(err)
			}
		}
		c.setNote("a", "never used", "")
		pass(3 * ttl)
		if more := c.peers["b"].Status().Store.Used - used; more != 0 {
			c.t.Errorf("locks without notes take %d bytes", more)
		}
	})
}

// A peer that cannot write its audit log still serves, and reports the entries as errors.
func TestOneFullDiskStopsNoNoteAndNoBackup(t *testing.T) {
	dir := t.TempDir()
	if err := os.Mkdir(filepath.Join(dir, "audit.log"), 0o700); err != nil { // Not even root can append to it.
		t.Fatal(err)
	}
	var log strings.Builder
	run(t, func(c *cluster) {
		c.idle.Store(true)
		c.setNote("c", "import", "4811")
		if locks, err := c.peers["c"].Backup(c.soon(), io.Discard, operator); locks == 0 || err != nil {
			t.Errorf("the backup has %d locks, %v", locks, err)
		}
	}, func(cfg *conch.Config) {
		if cfg.Managed = false; cfg.Name == "c" {
			cfg.Dir, cfg.Logger = dir, slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{Level: slog.LevelError}))
		}
	})
	if said := log.String(); strings.Count(said, "missing from the audit log") != 2 || !strings.Contains(said, operator.By) {
		t.Errorf("the log is %q", said)
	}
}

// A removal that a voter has missed is erased after the next hold, even if that ignores the note.
func TestLaterHoldFreesTheRoomOfARemoval(t *testing.T) {
	runIdle(t, func(c *cluster) {
		used := c.peers["b"].Status().Store.Used
		c.cut("c", "ab", true)
		c.setNote("a", "long", "")
		pass(3 * ttl)
		c.cut("c", "ab", false)
		pass(3 * ttl)
		kept := c.peers["b"].Status().Store.Used - used
		if err := c.hold("a").Unlock(); err != nil {
			c.t.Fatal(err)
		}
		pass(3 * ttl)
		if left := c.peers["b"].Status().Store.Used - used; kept == 0 || left != 0 {
			c.t.Errorf("the removal takes %d bytes before the hold, and %d after it", kept, left)
		}
	})
}

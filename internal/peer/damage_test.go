package peer_test

import (
	"bytes"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/internal/peer/state"
	"github.com/conchlock/conch/internal/virtual"
)

// flipBit turns the note "row 4711" into "row 6711" in a directory.
func flipBit(t *testing.T, dir string) {
	t.Helper()
	path := filepath.Join(dir, state.File)
	data, err := os.ReadFile(path)
	if err != nil || !bytes.Contains(data, []byte("row 4711")) {
		t.Fatalf("the note is not in the file: %v", err)
	}
	if err := os.WriteFile(path, bytes.ReplaceAll(data, []byte("row 4711"), []byte("row 6711")), 0o600); err != nil {
		t.Fatal(err)
	}
}

// Only a and c have the note, and c's copy is damaged. The note is unknown while a is down, and c
// has it again once a was there.
func TestDamagedNoteIsRepaired(t *testing.T) {
	for name, managed := range map[string]bool{"fixed": false, "managed": true} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			var log strings.Builder
			run(t, func(c *cluster) { repairNote(c, dir, managed) }, func(cfg *conch.Config) {
				if cfg.Managed = false; cfg.Name == "c" {
					cfg.Dir, cfg.Logger = dir, slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{Level: slog.LevelWarn}))
				}
			})
			if !strings.Contains(log.String(), `check the disk" locks="\"import\""`) {
				t.Errorf("the log does not name the lock:\n%s", &log)
			}
		})
	}
}

// leaveVersion0 makes fixed voters managed ones, and adds d as a member without a vote.
func leaveVersion0(c *cluster) {
	for name, cfg := range c.configs {
		cfg.Managed = true
		c.configs[name] = cfg
		c.start(name)
	}
	c.install("d", "abcd")
	c.become("a", "abcD")
}

func repairNote(c *cluster, dir string, managed bool) {
	c.idle.Store(true)
	if managed {
		leaveVersion0(c)
	}
	c.cut("b", "ac", true)
	pass(2 * ttl)
	c.setNote("a", "import", "row 4711")
	c.stop("a")
	c.stop("c")
	c.cut("b", "ac", false)
	flipBit(c.t, dir)
	c.start("c")
	pass(5 * ttl)
	if note, err := c.peers["c"].Note(c.soon(), "import", 0); !errors.Is(err, conch.ErrIncomplete) {
		c.t.Errorf("without a, the note is %q, %v", note, err)
	}
	if warning := c.peers["c"].Status().Store.Warning; !strings.Contains(warning, "damaged") {
		c.t.Errorf("the warning is %q", warning)
	}
	c.start("a")
	pass(2 * ttl)
	c.stop("a")
	if note, err := c.peers["b"].Note(c.soon(), "import", 0); string(note) != "row 4711" {
		c.t.Errorf("after the repair, the note is %q, %v", note, err)
	}
	if warning := c.peers["c"].Status().Store.Warning; warning != "" {
		c.t.Errorf("after the repair, the warning is %q", warning)
	}
}

// The only voter starts without a damaged note once the operator has agreed, and keeps the others.
func TestOnlyVoterNeedsConsentToLoseANote(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cfg := conch.Config{Name: "a", Peers: virtual.Peers(1), TTL: ttl, Dir: t.TempDir()}
		c := &cluster{World: virtual.NewWorld(), t: t, configs: map[string]conch.Config{"a": cfg}, peers: make(map[string]*conch.Peer)}
		c.idle.Store(true)
		defer c.working.Wait()
		defer c.stop("a")
		c.start("a")
		c.setNote("a", "import", "row 4711")
		c.setNote("a", "export", "intact")
		c.stop("a")
		flipBit(t, cfg.Dir)
		consent := filepath.Join(cfg.Dir, "discard-damaged")
		for range 2 {
			peer, err := c.Join(t.Context(), cfg)
			if err == nil {
				t.Fatal("it starts:", peer.Close())
			}
			if !strings.Contains(err.Error(), `"import"`) || !strings.Contains(err.Error(), consent) {
				t.Fatal(err)
			}
		}
		if err := os.WriteFile(consent, nil, 0o600); err != nil {
			t.Fatal(err)
		}
		c.start("a")
		c.start("a")
		pass(2 * ttl)
		for lock, want := range map[string]string{"import": "", "export": "intact"} {
			if note, err := c.peers["a"].Note(c.soon(), lock, 0); string(note) != want || err != nil {
				t.Errorf("the note of %s is %q, %v", lock, note, err)
			}
		}
	})
}

// damageAfterChange leaves the voters a, b, c and d, of which only a has the note: c's copy is
// damaged, and a was cut off from the others before they could copy from it.
func damageAfterChange(c *cluster, dir string) {
	c.idle.Store(true)
	leaveVersion0(c)
	pass(2 * ttl)
	c.cut("b", "ac", true)
	pass(2 * ttl)
	c.setNote("a", "import", "row 4711")
	pass(2 * ttl)
	c.stop("c")
	flipBit(c.t, dir)
	c.cut("b", "ac", false)
	c.cut("a", "cd", true)
	pass(2 * ttl)
	c.Delay(ttl/100, ttl/100) // So the cut comes before a's answer to FETCH.
	if err := c.propose("b", c.change("b", "abcd"), 10*ttl); err != nil {
		c.t.Fatal(err)
	}
	c.cut("a", "b", true)
	c.start("c")
	pass(5 * ttl)
}

// inDir starts with fixed voters, and gives c a real directory.
func inDir(dir string) func(*conch.Config) {
	return func(cfg *conch.Config) {
		if cfg.Managed = false; cfg.Name == "c" {
			cfg.Dir = dir
		}
	}
}

// The others do not count c when they copy the notes, so they still ask a before it loses its vote.
func TestNobodyCopiesFromADamagedVoter(t *testing.T) {
	dir := t.TempDir()
	run(t, func(c *cluster) {
		damageAfterChange(c, dir)
		c.cut("a", "bd", false)
		c.become("b", "Abcd")
		pass(5 * ttl)
		if note, err := c.peers["b"].Note(c.soon(), "import", 0); string(note) != "row 4711" {
			c.t.Errorf("the note is %q, %v", note, err)
		}
	}, inDir(dir))
}

// The others reach only c. They copy from it as soon as it has recovered, and then need a no longer.
func TestRecoveredVoterAnswersAgain(t *testing.T) {
	dir := t.TempDir()
	run(t, func(c *cluster) {
		damageAfterChange(c, dir)
		c.cut("a", "c", false)
		pass(5 * ttl)
		c.stop("a")
		if note, err := c.peers["b"].Note(c.soon(), "import", 0); string(note) != "row 4711" {
			c.t.Errorf("the note is %q, %v", note, err)
		}
	}, inDir(dir))
}

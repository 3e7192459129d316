package main

import (
	"context"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/conchlock/conch/algo/roster"
	"github.com/conchlock/conch/cmd/conch/conchtest"
	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/internal/lab/cluster"
	"github.com/conchlock/conch/internal/testkit/system"
)

// A peer that is killed with -9 stops the others, who say for whom they wait (or
// they do without it, where a token goes only to who has called it); check says
// honestly what can be told of what remains; and when the peer is started again,
// all go on, and the whole run is sound.
func TestKilledPeer(t *testing.T) {
	t.Parallel()
	for _, algorithm := range demoed() {
		if roster.Leases(algorithm) {
			continue // nobody waits for long
		}
		t.Run(algorithm, func(t *testing.T) {
			t.Parallel()
			cfg := cluster.Config{Peers: 3, Entries: 1000, Algorithm: algorithm, Discovery: "file", Seed: 3, TTL: time.Second, Dir: t.TempDir()}
			c, err := cluster.Start(cfg)
			if err != nil {
				t.Fatal(err)
			}
			conchtest.Wait(t, "some entries", func() bool { return len(entries(t, cfg.Dir, "b")) >= 3 })

			b := c.Peers[1]
			if err := b.Kill(""); err != nil { // by somebody who says nothing about it
				t.Fatal(err)
			}
			before, beforeA := len(entries(t, cfg.Dir, "b")), len(entries(t, cfg.Dir, "a"))
			waiting := regexp.MustCompile(`has waited for [0-9.]+s \(waits for .*b, which is down`)
			conchtest.Wait(t, "somebody to say that it waits for b", func() bool {
				withoutB := goesWhereCalled(algorithm) && len(entries(t, cfg.Dir, "a")) > beforeA+9 // b has not called the token
				return withoutB || waiting.Match(read(t, cfg.Dir, "a.log")) || waiting.Match(read(t, cfg.Dir, "c.log"))
			})
			if code, stdout, stderr := runConch(t, "check", cfg.Dir); code == exit.False || !strings.Contains(stdout, "b") {
				t.Errorf("check of what remains: exit %d\n%s%s", code, stdout, stderr)
			}

			if err := b.Start(cfg.Entries); err != nil {
				t.Fatal(err)
			}
			conchtest.Wait(t, "b to enter again", func() bool { return len(entries(t, cfg.Dir, "b")) >= before+3 })
			if err := c.Stop(context.Background()); err != nil {
				t.Error(err)
			}
			if code, stdout, stderr := runConch(t, "check", cfg.Dir); code != exit.OK {
				t.Errorf("check after the restart: exit %d\n%s%s", code, stdout, stderr)
			}
		})
	}
}

// Peers that are stopped before they listen to signals have ended as they were told to.
func TestStoppedAtOnce(t *testing.T) {
	t.Parallel()
	c, err := cluster.Start(cluster.Config{Peers: 3, Entries: 1, Algorithm: "relay", Discovery: "file", Dir: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	if err := c.Stop(t.Context()); err != nil {
		t.Error(err)
	}
}

// goesWhereCalled says that the algorithm's token passes nobody by chance who
// wants nothing: the others may do for long without such a peer.
func goesWhereCalled(algorithm string) bool {
	switch algorithm {
	case "suzuki-kasami", "raymond", "naimi-trehel":
		return true
	}
	return false
}

// entries returns the lines that say that a peer has entered.
func entries(t *testing.T, dir, name string) [][]byte {
	t.Helper()
	return regexp.MustCompile(`(?m)^enter `+name+` `).FindAll(read(t, dir, "critical-section.txt"), -1)
}

// read returns a file of a run, or nothing before it is there.
func read(t *testing.T, dir, file string) []byte {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(dir, file))
	if err != nil && !os.IsNotExist(err) {
		t.Fatal(err)
	}
	return text
}

// Started twice: the second process is told so, by its directory or its port,
// and the first goes on.
func TestStartedTwice(t *testing.T) {
	t.Parallel()
	cfg := cluster.Config{Peers: 1, Entries: 1, Algorithm: "ricart-agrawala", Discovery: "file", Dir: t.TempDir()}
	c, err := cluster.Start(cfg)
	if err != nil {
		t.Fatal(err)
	}
	conchtest.Wait(t, "the entry", func() bool { return len(entries(t, cfg.Dir, "a")) == 1 })
	peersFile := filepath.Join(cfg.Dir, "peers.txt")
	code, _, stderr := runConch(t, "peer", "--name", "a", "--peers-file", peersFile, "--dir", filepath.Join(cfg.Dir, "state", "a"))
	if code != exit.False || !strings.Contains(stderr, "in use by another process") {
		t.Errorf("with the same directory: exit %d, %s", code, stderr)
	}
	code, _, stderr = runConch(t, "peer", "--name", "a", "--peers-file", peersFile)
	if code != exit.False || !strings.Contains(stderr, system.InUse()) {
		t.Errorf("with the same port: exit %d, %s", code, stderr)
	}
	if err := c.Stop(context.Background()); err != nil {
		t.Error(err)
	}
}

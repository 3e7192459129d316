//go:build unix

package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/cmd/conch/conchtest"
	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/discovery"
	"github.com/conchlock/conch/discovery/serf"
	"github.com/conchlock/conch/internal/testkit/longtest"
)

// newcomer gossips with one peer of a running cluster, by the keys of a file.
type newcomer struct {
	discovery.Search
	found  chan discovery.News
	warned chan string
}

func comes(t *testing.T, name, keyring string, peer conch.Status) *newcomer {
	t.Helper()
	n := &newcomer{found: make(chan discovery.News, 100), warned: make(chan string, 100)}
	self := discovery.Self{
		Name: name, Addr: "127.0.0.1:1", Incarnation: 1, Cluster: peer.Cluster, Algorithm: peer.Algorithm,
		Warn: func(text string) { n.warned <- text },
	}
	source := serf.Source{Join: []string{peer.Gossip}, Bind: "127.0.0.1:0", Keyring: keyring, Network: serf.Loopback}
	var err error
	if n.Search, err = source.Find(t.Context(), self, func(news discovery.News) { n.found <- news }); err != nil {
		t.Fatal(err)
	}
	return n
}

// The key of the gossip is replaced in three steps while peers run, as the command's help says.
// After each step every peer reads what is sent by the keys of the next one. In the end the old
// key is of no use.
func TestKeyringRotation(t *testing.T) {
	longtest.Skip(t)
	dir := t.TempDir()
	keys := func(name string) string { return filepath.Join(dir, name+".keys") }
	command := func(does, name string) {
		t.Helper()
		if code, _, stderr := runConch(t, "keyring", does, keys(name)); code != exit.OK {
			t.Fatal(stderr)
		}
	}
	give := func(names ...string) {
		t.Helper()
		for _, name := range names {
			if err := os.WriteFile(keys(name), read(t, dir, "all.keys"), 0o600); err != nil {
				t.Fatal(err)
			}
		}
	}
	command("init", "all")
	give("a", "b", "c", "old")
	s := startSecured(t, "serf", 10*time.Second, func(peer string) []string { return []string{"--keyring", keys(peer)} })
	var last conch.Status
	for step := range 3 {
		command("rotate", "all")
		give("a", "b", "c", "next")
		command("rotate", "next")
		for i, c := range s.clients {
			status, err := c.Status(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			n := comes(t, fmt.Sprintf("new-%d-%d", step, i), keys("next"), status)
			conchtest.Wait(t, status.Name+" to take the keys of step "+fmt.Sprint(step+1), func() bool { return len(n.found) > 0 })
			n.Leave()
			last = status
		}
	}
	late := comes(t, "late", keys("old"), last)
	defer late.Leave()
	conchtest.Wait(t, "a word about the old key", func() bool { return len(late.warned) > 0 })
	if text := <-late.warned; !strings.Contains(text, "because the keys differ") || len(late.found) > 0 {
		t.Errorf("with the old key: %s", text)
	}
	s.await("the peers still know each other", func(conch.Status) bool { return true })
	s.judge()
}

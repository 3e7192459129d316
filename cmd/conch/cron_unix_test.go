//go:build unix

package main

import (
	"os"
	"testing"

	"github.com/conchlock/conch/internal/lab/loopback"
	"github.com/conchlock/conch/internal/local"
	"github.com/conchlock/conch/internal/testkit/child"
)

// shortTempDir returns a directory whose path leaves room for a socket.
func shortTempDir(t *testing.T) string {
	t.Helper()
	dir, err := os.MkdirTemp("", "conch")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	return dir
}

// Cron sets no XDG_RUNTIME_DIR, and still its job finds a peer that was started at a login.
func TestCronFindsPeer(t *testing.T) {
	t.Parallel()
	if _, err := os.Stat(local.AddrFile); err == nil {
		t.Skip("this machine has a peer of its own")
	}
	addrs, err := loopback.Free(1)
	if err != nil {
		t.Fatal(err)
	}
	home := "HOME=" + shortTempDir(t)
	child.Start(t, child.Self("peer", "--name", "a", "--peer", "a="+addrs[0]), home, "XDG_RUNTIME_DIR="+shortTempDir(t)).Await("listens")
	child.Start(t, child.Self("lock", "x", "--wait", "1m", "--", "true"), home, "XDG_RUNTIME_DIR=", "TMPDIR="+shortTempDir(t)).Exits(0)
}

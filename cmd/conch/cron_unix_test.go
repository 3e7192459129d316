//go:build unix

package main

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/conchlock/conch/internal/lab/loopback"
	"github.com/conchlock/conch/internal/rpc/local"
	"github.com/conchlock/conch/internal/testkit/child"
	"github.com/conchlock/conch/internal/testkit/system"
)

// Cron has another environment than a login, and still its job finds a peer that was started there.
func TestCronFindsPeer(t *testing.T) {
	t.Parallel()
	if _, err := os.Stat(local.AddrFile); err == nil {
		t.Skip("this machine has a peer of its own")
	}
	addrs, err := loopback.Free(1)
	if err != nil {
		t.Fatal(err)
	}
	home := system.ShortDir(t)
	self := asOrdinaryUser(t, home)
	env := func(tmp string) []string {
		return []string{"HOME=" + home, "XDG_RUNTIME_DIR=", "TMPDIR=" + filepath.Join(home, tmp)}
	}
	child.Start(t, self("peer", "--name", "a", "--peer", "a="+addrs[0]), env("login")...).Await("listens")
	child.Start(t, self("lock", "x", "--wait", "1m", "--", "true"), env("")...).Exits(0)
}

// asOrdinaryUser returns child.Self, but not for root, whose default socket is the machine's.
func asOrdinaryUser(t *testing.T, home string) func(args ...string) *exec.Cmd {
	t.Helper()
	if os.Getuid() != 0 {
		return child.Self
	}
	const nobody = 65534
	path := filepath.Join(home, "conch")
	// Another process writes the copy, because a child that inherits an open one would make it busy.
	if err := errors.Join(exec.Command("cp", os.Args[0], path).Run(), os.Chown(path, nobody, nobody), os.Chown(home, nobody, nobody)); err != nil {
		t.Fatal(err)
	}
	return func(args ...string) *exec.Cmd {
		cmd := exec.Command(path, args...)
		cmd.Dir, cmd.SysProcAttr = home, &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: nobody, Gid: nobody}}
		return cmd
	}
}

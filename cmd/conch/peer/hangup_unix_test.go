//go:build unix

package peer

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/conchlock/conch/cmd/conch/conchtest"
	"github.com/conchlock/conch/internal/lab/loopback"
	"github.com/conchlock/conch/internal/testkit/child"
)

// A peer that runs as a service goes on after SIGHUP. It says which settings of its file are
// not in force: those that its command line overrides, and those that have changed.
func TestServiceOutlivesHangUp(t *testing.T) {
	t.Parallel()
	notify, next := managerSocket(t)
	addrs, err := loopback.Free(1)
	if err != nil {
		t.Fatal(err)
	}
	dir := filepath.Dir(notify)
	file := filepath.Join(dir, "conch.toml")
	configure := func(text string) {
		t.Helper()
		if err := os.WriteFile(file, []byte("name = \"a\"\ndir = \"/elsewhere\"\n"+text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	configure("")
	cmd := child.Self("peer", "--config", file, "--name", "a", "--peer", "a="+addrs[0], "--dir", dir)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	p := child.Start(t, cmd, "NOTIFY_SOCKET="+notify)
	send := func(sig syscall.Signal, want string) {
		t.Helper()
		if err := p.Process.Signal(sig); err != nil {
			t.Fatal(err)
		}
		conchtest.Wait(t, want, func() bool { return strings.Contains(p.Err.String(), want) || p.Ended() })
		if !strings.Contains(p.Err.String(), want) {
			t.Fatalf("the peer has ended, and has not logged %q:\n%s", want, &p.Err)
		}
	}
	next() // It is ready.
	send(syscall.SIGHUP, "got SIGHUP and goes on")
	configure("ttl = \"9s\"\n")
	send(syscall.SIGHUP, file+" has changed: restart the peer")
	send(syscall.SIGTERM, file+": dir has no effect: the command line has --dir "+dir)
	if code := p.Wait(); code != 0 || strings.Count(p.Err.String(), "has no effect") != 1 {
		t.Errorf("exit %d:\n%s", code, &p.Err)
	}
}

package lock

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/conchlock/conch/cmd/conch/conchtest"
	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/internal/rpc/local"
	"github.com/conchlock/conch/internal/testkit/child"
	"github.com/conchlock/conch/internal/testkit/longtest"
)

// --max-time cannot end what runs as another user, as with sudo, and must not claim that it has.
func TestMaxTimeWithAnotherUser(t *testing.T) {
	longtest.Skip(t)
	if _, err := exec.LookPath("setpriv"); err != nil || os.Geteuid() != 0 {
		t.Skip("it needs root and setpriv")
	}
	t.Parallel()
	_, addr := conchtest.Alone(t, "--socket-mode", "0666")
	if err := os.Chmod(filepath.Dir(strings.TrimPrefix(addr, local.UnixPrefix)), 0o711); err != nil {
		t.Fatal(err)
	}
	cmd := child.Self("lock", "x", "--once", "k", "--max-time", "2s", "--kill-after", "100ms", "--", "setpriv", "--reuid", "4322", "cat")
	cmd.Path, cmd.Dir = "/proc/self/exe", "/"
	cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: 4321, Gid: 4321}, AmbientCaps: []uintptr{unix.CAP_SETUID}}
	p := child.Start(t, cmd, "CONCH_ADDR="+addr)
	p.Await("cannot kill cat")
	hangUp(p, exit.TimedOut)
	_, record, _ := runConch(t, "jobs", "--json", "--addr", addr)
	for _, text := range []string{p.Err.String(), record} {
		if !strings.Contains(text, "belongs to another user") || strings.Contains(text, "was ended") {
			t.Errorf("it says:\n%s", text)
		}
	}
}

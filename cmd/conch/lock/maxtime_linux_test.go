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

// The author of a deploy script learns which process keeps the job from ending, and which flag helps.
func TestServiceInBackground(t *testing.T) {
	t.Parallel()
	conchtest.EachKind(t, func(t *testing.T, at conchtest.Peer) {
		for limit, code := range map[string]int{"1s": exit.TimedOut, "1h": exit.OK} {
			p := at.Lock(limit, "--once", "k", "--max-time", limit, "--", "sh", "-c", "sleep 1000 & echo $!")
			process := "sleep (" + p.Line() + ")"
			p.Await("use --command-only")
			if code == exit.OK {
				_ = p.Process.Signal(unix.SIGTERM) // The exit code shows a failure.
			}
			if got := p.Wait(); got != code {
				t.Errorf("--max-time %s: exit %d, want %d", limit, got, code)
			}
			_, last, _ := strings.Cut(p.Err.String(), "\n")
			_, record, _ := runConch(t, "jobs", limit, "--json", "--addr", at.Addr)
			for _, text := range []string{last, record} {
				if !strings.Contains(text, process) || !strings.Contains(text, "--command-only") {
					t.Errorf("--max-time %s: want %s and the flag in:\n%s", limit, process, text)
				}
			}
		}
	})
}

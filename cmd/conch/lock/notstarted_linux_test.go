package lock

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/conchlock/conch/cmd/conch/conchtest"
	"github.com/conchlock/conch/cmd/conch/exit"
)

// A command that cannot be executed, and a program that never gets its token, raise an alarm but use no attempt.
func TestUnstartedWorkUsesNoAttempt(t *testing.T) {
	t.Parallel()
	script := filepath.Join(t.TempDir(), "job")
	if err := os.WriteFile(script, []byte("#!/no/such/interpreter\n"), 0o700); err != nil {
		t.Fatal(err)
	}
	conchtest.EachKind(t, func(t *testing.T, at conchtest.Peer) {
		at.Lock("x", "--once", "k", "--attempts", "1", "--", script).Exits(126)
		conchtest.Start(t, at.Addr, "jobs", "--check").Exits(exit.False)
		args := append([]string{"-c", `echo done | "$0" hold "$@" >/dev/full`, os.Args[0], "--addr", at.Addr}, at.Args("x", "--once", "k")...)
		if said, _ := exec.Command("sh", args...).CombinedOutput(); !bytes.Contains(said, []byte("its token cannot be printed")) {
			t.Errorf("conch hold says: %s", said)
		}
		at.Lock("x", "--once", "k", "-c", "exit 126").Exits(126)
		at.Lock("x", "--once", "k", "--", "true").Exits(exit.NotAcquired)
	})
}

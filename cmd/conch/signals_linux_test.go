package main

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/conchlock/conch/cmd/conch/conchtest"
	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/internal/testkit/child"
)

// startStalled starts conch with both outputs in a pipe of one page, and reads only the first byte.
func startStalled(t *testing.T, args ...string) *child.Process {
	t.Helper()
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { r.Close() })
	if size, err := unix.FcntlInt(w.Fd(), unix.F_SETPIPE_SZ, 4096); size != 4096 {
		t.Skipf("the smallest pipe has %d bytes: %v", size, err)
	}

	cmd := child.Self(args...)
	cmd.Stdout, cmd.Stderr = w, w
	p := child.Start(t, cmd)
	w.Close()
	if _, err := io.ReadFull(r, make([]byte, 1)); err != nil {
		t.Fatalf("conch %s prints nothing: %v", args[0], err)
	}
	return p
}

func TestSignalEndsACommandWithAFullPipe(t *testing.T) {
	t.Parallel()
	_, addr := conchtest.Alone(t)

	// Each output must be larger than the pipe. JSON takes two bytes for each of these quotes.
	note := strings.Repeat(`"`, 4000)
	if code, _, stderr := runConch(t, "note", "set", "x", note, "--addr", addr); code != exit.OK {
		t.Fatal(stderr)
	}
	var more []string
	for n := range 15 {
		more = append(more, "--and", fmt.Sprint(note[:190], n))
	}
	conchtest.Holding(t, addr, more...)
	crontab := filepath.Join(t.TempDir(), "crontab")
	if err := os.WriteFile(crontab, []byte("CRON_TZ=UTC\n"+strings.Repeat("@daily ./report\n", 100)), 0o600); err != nil {
		t.Fatal(err)
	}

	stalled := make(map[string]*child.Process)
	for name, args := range map[string][]string{
		"a watch":        {"locks", "--watch", "--json", "--addr", addr},
		"a short answer": {"note", "get", "x", "--json", "--addr", addr},
		"a backup":       {"backup", "-", "--addr", addr},
		"a check":        {"cron", "shop", crontab, "--check", "--json"},
		"a script":       {"completion", "bash"},
		"a last message": {"lock", "--" + strings.Repeat("x", 5000)},
	} {
		stalled[name] = startStalled(t, args...)
		if err := stalled[name].Cmd.Process.Signal(syscall.SIGTERM); err != nil {
			t.Fatalf("%s: %v", name, err)
		}
	}
	for name, p := range stalled {
		if code := p.Wait(); code != 128+int(syscall.SIGTERM) {
			t.Errorf("%s ends with the code %d", name, code)
		}
	}
}

package setup

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/conchlock/conch/cmd/conch/conchtest"
	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/cmd/conch/settings"
	"github.com/conchlock/conch/internal/lab/loopback"
	"github.com/conchlock/conch/internal/testkit/longtest"
)

// initLine returns a command line of conch init with a setting that later starts need.
func initLine(t *testing.T) (dir string, args []string) {
	t.Helper()
	addrs, err := loopback.Free(2)
	if err != nil {
		t.Fatal(err)
	}
	dir = filepath.Join(t.TempDir(), "parent", "state")
	return dir, []string{"init", "--dir", dir, "--name", "a", "--advertise", addrs[0], "--serve", addrs[1], "--socket", "none", "--admin", "127.0.0.1:0"}
}

// onWrite calls a function whenever a command prints something.
type onWrite func()

func (f onWrite) Write(p []byte) (int, error) {
	f()
	return len(p), nil
}

func TestInterruptedInitLeavesNothing(t *testing.T) {
	t.Parallel()
	dir, args := initLine(t)
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	var noted settings.Unfinished
	exit.Run(ctx, program(), args, strings.NewReader(""), onWrite(func() { // Its first line announces that it listens.
		noted = settings.UnfinishedIn(dir)
		interrupt()
	}), io.Discard)
	if noted.Unsaved["admin"] == "" {
		t.Errorf("when init began to found the cluster, it had noted %+v", noted)
	}
	if _, err := os.Stat(filepath.Dir(dir)); err == nil {
		t.Error("the interrupted init has left its directory")
	}
}

// A member whose settings were not saved does not run without them, and the same init saves them.
func TestRepeatedInitSavesTheSettings(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	dir, args := initLine(t)
	args, file := append(args, "--no-start"), filepath.Join(dir, settings.FileName)
	obstruct := onWrite(func() { _ = os.MkdirAll(filepath.Join(file, "in the way"), 0o700) })
	if code, _ := exit.Run(t.Context(), program(), args, strings.NewReader(""), obstruct, io.Discard); code != exit.False {
		t.Fatalf("conch init cannot save its settings, and exits with %d", code)
	}
	if err := os.RemoveAll(file); err != nil {
		t.Fatal(err)
	}
	later := settings.Request{Given: settings.Given{"dir": {dir}}, Log: io.Discard}
	if _, err := settings.Load(later); err == nil || !strings.Contains(err.Error(), "--admin=127.0.0.1:0") {
		t.Errorf("the peer starts without its settings: %v", err)
	}
	if code, _, stderr := conchtest.Run(t, program(), args...); code != exit.OK {
		t.Fatalf("the repeated init exits with %d: %s", code, stderr)
	}
	if s, err := settings.Load(later); err != nil || s.Admin == "" {
		t.Errorf("after the repeated init, the peer has the admin port %q: %v", s.Admin, err)
	}
}

func TestRepeatedInitStartsThePeer(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	_, args := initLine(t)
	try := func(want int, says string, more ...string) (started *settings.Peer) {
		t.Helper()
		root := &cobra.Command{Use: "conch"}
		root.AddCommand(Init(func(_ *cobra.Command, s settings.Peer) error {
			started = &s
			return errors.New("killed before the peer ran")
		}))
		if code, stdout, stderr := conchtest.Run(t, root, append(args, more...)...); code != want || !strings.Contains(stdout+stderr, says) {
			t.Fatalf("conch init %s: exit %d, want %d and %q:\n%s%s", more, code, want, says, stdout, stderr)
		}
		return started
	}
	try(exit.False, "killed")
	try(exit.False, "nothing was changed", "--ttl", "9s") // The cluster has another TTL.
	if s := try(exit.False, "has started a new cluster"); s == nil || s.Admin == "" {
		t.Errorf("the repeated init starts the peer with %+v", s)
	}
	try(exit.OK, "Start its peer with", "--no-start")
	try(exit.False, "nothing was changed")
}

// Another conch init may have made the member, and may be starting its peer just now.
func TestInitAllowsForAPeerThatIsStarting(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	if err := os.CopyFS(dir, os.DirFS("../../../internal/peer/join/testdata/format-1")); err != nil {
		t.Fatal(err)
	}
	code, _, stderr := conchtest.Run(t, program(), "init", "--dir", dir, "--no-start")
	if code != exit.False || !strings.Contains(strings.Join(strings.Fields(stderr), " "), "if it is still starting, wait") {
		t.Errorf("conch init exits with %d: %s", code, stderr)
	}
}

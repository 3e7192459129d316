//go:build unix

package setup

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/conchlock/conch/cmd/conch/conchtest"
	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/internal/access/invite"
	"github.com/conchlock/conch/internal/peer/join"
)

func TestRootKeepsOutOfAnotherUsersDirectory(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("this needs root")
	}
	t.Parallel()
	dir, target, file := t.TempDir(), filepath.Join(t.TempDir(), "target"), filepath.Join(t.TempDir(), "invitation")
	link, invitation := filepath.Join(dir, join.File), invite.New([]string{"127.0.0.1:1"}, [32]byte{1}, false, time.Now()).Encode()
	if err := errors.Join(os.WriteFile(file, []byte(invitation), 0o600), os.Symlink(target, link), os.Lchown(link, 4321, 4321), os.Chown(dir, 4321, 4321)); err != nil {
		t.Fatal(err)
	}
	for _, args := range [][]string{{"init", "--no-start"}, {"join", invitation, "--wait", "1s"}, {"peer", "--invitation-file", file}} {
		code, _, stderr := conchtest.Run(t, program(), append(args, "--dir", dir, "--name", "a", "--advertise", "127.0.0.1")...)
		if _, err := os.Stat(target); err == nil {
			t.Fatalf("conch %s has written through the link", args[0])
		}
		if code != exit.Misused || !strings.Contains(stderr, "4321") {
			t.Fatalf("conch %s: exit %d: %s", args[0], code, stderr)
		}
	}
}

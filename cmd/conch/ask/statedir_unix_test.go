//go:build unix

package ask

import (
	"io/fs"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/internal/lab/loopback"
	"github.com/conchlock/conch/internal/outfile"
)

func TestOfflineCommandsAsRootLeaveThePeersFiles(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("this needs root")
	}
	t.Parallel()
	user, home := outfile.Owner{UID: 4321, GID: 4322}, t.TempDir()
	if err := user.Give(home); err != nil {
		t.Fatal(err)
	}
	dir := filepath.Join(home, "conch", "a")
	run := func(args ...string) {
		t.Helper()
		if code, _, said := runConch(t, args...); code != 0 {
			t.Fatalf("%v: exit %d, %s", args, code, said)
		}
		if err := filepath.WalkDir(home, func(path string, _ fs.DirEntry, err error) error {
			if got := outfile.OwnerOf(path); got != user {
				t.Errorf("after %v, %s belongs to %v", args, path, got)
			}
			return err
		}); err != nil {
			t.Fatal(err)
		}
	}
	run("voters", "init", "a", dir)

	addrs, err := loopback.Free(1)
	if err != nil {
		t.Fatal(err)
	}
	peer, err := conch.Join(t.Context(), conch.Config{Name: "a", Peers: conch.Peers{"a": addrs[0]}, Dir: dir, Managed: true, TTL: time.Second})
	if err != nil {
		t.Fatal(err)
	}
	if err := peer.Close(); err != nil {
		t.Fatal(err)
	}
	run("voters", "recover", dir, "--yes")
}

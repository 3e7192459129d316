//go:build unix

package ask

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/internal/lab/loopback"
	"github.com/conchlock/conch/internal/sys/outfile"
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

// usersDir returns a state directory of another user, and a private file of root elsewhere.
func usersDir(t *testing.T) (user outfile.Owner, dir, private string) {
	t.Helper()
	if os.Geteuid() != 0 {
		t.Skip("this needs root")
	}
	user, dir, private = outfile.Owner{UID: 4321, GID: 4322}, t.TempDir(), filepath.Join(t.TempDir(), "private")
	if err := errors.Join(user.Give(dir), os.WriteFile(private, nil, 0o600)); err != nil {
		t.Fatal(err)
	}
	return user, dir, private
}

// The owner of a directory can rename any file in it.
func TestOfflineCommandsGiveAwayOnlyNewFiles(t *testing.T) {
	t.Parallel()
	_, dir, private := usersDir(t)
	renamed := filepath.Join(dir, "audit.log.1")
	if err := os.Rename(private, renamed); err != nil {
		t.Fatal(err)
	}
	if code, _, said := runConch(t, "voters", "init", "a", dir); code != 0 || outfile.OwnerOf(renamed).UID != 0 {
		t.Errorf("exit %d, %q, and root's file belongs to %v", code, said, outfile.OwnerOf(renamed))
	}
}

func TestOfflineCommandsFollowLinksOnlyToTheUsersFiles(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		link, suffix string
		own          bool
	}{{"state.db", ".new", false}, {"audit.log", "", false}, {"audit.log", "", true}} {
		user, dir, private := usersDir(t)
		link := filepath.Join(dir, c.link)
		err := errors.Join(os.Symlink(private+c.suffix, link), os.Lchown(link, user.UID, user.GID))
		if c.own {
			err = errors.Join(err, user.Give(private))
		}
		if err != nil {
			t.Fatal(err)
		}
		code, _, said := runConch(t, "voters", "init", "a", dir)
		if refused := code != 0 && strings.Contains(said, "link"); refused == c.own {
			t.Errorf("%+v: exit %d, %q", c, code, said)
		}
		if _, err := os.Stat(private + ".new"); err == nil {
			t.Errorf("%+v: a file was created in root's directory", c)
		}
	}
}

package fence

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"
)

// These users and their group need no entries in the system's lists.
const (
	service   = 61001
	colleague = 61002
	team      = 61003
)

// serviceDir returns a directory that belongs to the service and its team.
func serviceDir(t *testing.T, perm fs.FileMode) string {
	t.Helper()
	dir := t.TempDir()
	if err := os.Chown(dir, service, team); err != nil {
		t.Skip("only root can act as other users:", err)
	}
	if err := errors.Join(os.Chmod(dir, perm), os.Chmod(filepath.Dir(dir), 0o755)); err != nil {
		t.Fatal(err)
	}
	return dir
}

// as calls f in a thread that uses files as the given user, in the team's group and with umask 077.
func as(t *testing.T, user int, f func() error) error {
	t.Helper()
	var refused, result error
	done := make(chan struct{})
	go func() {
		defer close(done)
		runtime.LockOSThread() // The thread ends with this goroutine, and so do its settings.

		refused = errors.Join(syscall.Unshare(syscall.CLONE_FS), syscall.Setfsgid(team), syscall.Setfsuid(user))
		if refused == nil {
			syscall.Umask(0o077)
			result = f()
		}
	}()
	<-done

	if refused != nil {
		t.Skip("a thread cannot act as another user:", refused)
	}
	return result
}

func writeAs(t *testing.T, user int, f *File, token Token) error {
	t.Helper()
	return as(t, user, func() error { return f.WriteFile(t.Context(), "report", token, nil, 0o644) })
}

// wantOwner checks that the guarded file and its fence belong to a user and the team.
func wantOwner(t *testing.T, path string, user uint32) {
	t.Helper()
	for _, suffix := range []string{"", sidecarSuffix, lockSuffix} {
		var info syscall.Stat_t
		if err := syscall.Stat(path+suffix, &info); err != nil || info.Uid != user || info.Gid != team {
			t.Errorf("%s belongs to %d:%d, or %v", path+suffix, info.Uid, info.Gid, err)
		}
	}
}

func TestRootKeepsOwner(t *testing.T) {
	t.Parallel()
	path := filepath.Join(serviceDir(t, 0o755), "report.csv")
	f := open(t, path)
	if err := errors.Join(writeAs(t, service, f, 1), f.WriteFile(t.Context(), "report", 2, nil, 0o644)); err != nil {
		t.Fatal(err)
	}

	wantOwner(t, path, service)
	if err := writeAs(t, service, f, 3); err != nil {
		t.Error(err)
	}
}

// Whoever may write the guarded file can use a fence that root has made.
func TestNewFenceFollowsGuardedFile(t *testing.T) {
	t.Parallel()
	path := filepath.Join(serviceDir(t, 0o775), "report.csv")
	if err := errors.Join(os.WriteFile(path, nil, 0o600), os.Chmod(path, 0o660), os.Chown(path, colleague, team)); err != nil {
		t.Fatal(err)
	}
	f := open(t, path)
	if err := writeAs(t, 0, f, 1); err != nil {
		t.Fatal(err)
	}

	wantOwner(t, path, colleague)
	if err := errors.Join(writeAs(t, service, f, 2), writeAs(t, colleague, f, 3)); err != nil {
		t.Error(err)
	}
}

func TestNewFenceFollowsDirectory(t *testing.T) {
	t.Parallel()
	d, err := OpenDirectory(serviceDir(t, 0o700))
	if err != nil {
		t.Fatal(err)
	}
	for i, user := range []int{0, service} {
		err := as(t, user, func() error { return d.Do(t.Context(), "report", Token(i+1), func() error { return nil }) })
		if err != nil {
			t.Errorf("user %d: %v", user, err)
		}
	}
}

func TestErrorNamesForeignFile(t *testing.T) {
	t.Parallel()
	for _, suffix := range []string{sidecarSuffix, lockSuffix} {
		path := filepath.Join(serviceDir(t, 0o755), "report.csv")
		f := open(t, path)
		if err := errors.Join(writeAs(t, service, f, 1), os.Chown(path+suffix, 0, 0)); err != nil {
			t.Fatal(err)
		}

		err := writeAs(t, service, f, 2)
		if !errors.Is(err, fs.ErrPermission) || !strings.Contains(err.Error(), path+suffix+": ") || !strings.Contains(err.Error(), "chown") {
			t.Errorf("with root's %s: %v", suffix, err)
		}

		if err := errors.Join(os.Chown(path+suffix, service, team), writeAs(t, service, f, 2)); err != nil {
			t.Errorf("after chown of %s: %v", suffix, err)
		}
	}
}

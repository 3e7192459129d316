// Package system lets a test run on every system, or skips it where something that it needs is missing.
package system

import (
	"net"
	"os"
	"path/filepath"
	"runtime"
	"syscall"
	"testing"
	"time"
)

// Windows reports whether the test runs on Windows, or under Wine.
const Windows = runtime.GOOS == "windows"

// Wine reports whether the test runs under Wine, which sets the variable for every program.
func Wine() bool { return Windows && os.Getenv("WINECONFIGDIR") != "" }

// SkipOnWindows skips a test for a reason that begins with "it", such as "it has no SIGHUP".
func SkipOnWindows(t testing.TB, reason string) {
	t.Helper()
	if Windows {
		t.Skip("not on Windows: " + reason)
	}
}

// SkipUnderWine does the same where Wine differs from Windows.
func SkipUnderWine(t testing.TB, reason string) {
	t.Helper()
	if Wine() {
		t.Skip("not under Wine: " + reason)
	}
}

// Qemu reports whether the test runs under qemu-user, for which .ci/systems/arm64.sh sets the variable.
func Qemu() bool { return os.Getenv("QEMU_CPU") != "" }

// SkipUnderQemu skips a test where qemu-user differs from Linux.
func SkipUnderQemu(t testing.TB, reason string) {
	t.Helper()
	if Qemu() {
		t.Skip("not under qemu-user: " + reason)
	}
}

// Symlink creates a symbolic link. It skips the test where that is a privilege, or impossible.
func Symlink(t testing.TB, target, link string) {
	t.Helper()
	err := os.Symlink(target, link)
	if err == nil {
		_, err = os.Readlink(link) // Wine reports success, and creates nothing.
	}
	if err != nil && Windows {
		t.Skipf("no symbolic links can be created here: %v", err)
	} else if err != nil {
		t.Fatal(err)
	}
}

// NeedSocketFiles skips a test where the file of a Unix socket looks like any other, as under Wine.
// There a peer cannot replace the socket of one that was killed.
func NeedSocketFiles(t testing.TB) {
	t.Helper()
	path := filepath.Join(ShortDir(t), "probe")
	l, err := net.Listen("unix", path)
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	if info, err := os.Lstat(path); err == nil && info.Mode().Type() != os.ModeSocket {
		t.Skip("the file of a Unix socket is an ordinary one here")
	}
}

// ShortDir is like t.TempDir, but leaves room for the name of a socket.
func ShortDir(t testing.TB) string {
	t.Helper()
	parent := "/tmp" // The default of macOS has 49 bytes.
	if Windows {
		parent = ""
	}
	dir, err := os.MkdirTemp(parent, "c")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	return dir
}

// SetHome sets the home directory for the rest of a test.
func SetHome(t testing.TB, dir string) {
	t.Setenv("HOME", dir)
	t.Setenv("USERPROFILE", dir)
}

// Passed reports whether a short duration shows that time has passed. The clock of Windows may stand
// still for milliseconds.
func Passed(d time.Duration) bool { return d > 0 || Windows && d == 0 }

// HasMode reports whether a file has these permissions, as far as the system has any.
func HasMode(info os.FileInfo, perm os.FileMode) bool { return Windows || info.Mode().Perm() == perm }

// NoFile returns this system's words for a file that does not exist.
func NoFile() string { return syscall.ENOENT.Error() }

// NoDir returns this system's words for a file in a directory that does not exist.
func NoDir() string { return words(syscall.ENOENT, 3) }

// Refused returns this system's words for a port at which nobody listens.
func Refused() string { return words(syscall.ECONNREFUSED, 10061) }

// InUse returns this system's words for a port that is taken.
func InUse() string { return words(syscall.EADDRINUSE, 10048) }

// StatError returns what os.Stat says about a file that does not exist.
func StatError(path string) string {
	_, err := os.Stat(path)
	return err.Error()
}

func words(unix, windows syscall.Errno) string {
	if Windows {
		return windows.Error()
	}
	return unix.Error()
}

//go:build unix

package inbound

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"
)

// bound makes a socket as a peer without a lock does, and returns it before it listens.
func bound(t *testing.T, path string) int {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		t.Fatal(err)
	}
	fd, err := syscall.Socket(syscall.AF_UNIX, syscall.SOCK_STREAM, 0)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { syscall.Close(fd) })
	if err := syscall.Bind(fd, &syscall.SockaddrUnix{Name: path}); err != nil {
		t.Fatal(err)
	}
	return fd
}

func expectServed(t *testing.T, path string) {
	t.Helper()
	l, err := ListenUnix(path)
	if err == nil {
		l.Close()
		t.Fatal("the socket of a living peer was taken away")
	}
	if !strings.Contains(err.Error(), "another process serves there") {
		t.Error(err)
	}
}

// A peer that is stopped or busy takes no connections, and still lives.
func TestBusySocketStays(t *testing.T) {
	path := socketPath(t)
	if err := syscall.Listen(bound(t, path), 1); err != nil {
		t.Fatal(err)
	}
	full := false
	for range 1000 {
		fd, err := syscall.Socket(syscall.AF_UNIX, syscall.SOCK_STREAM, 0)
		if err != nil {
			t.Fatal(err)
		}
		defer syscall.Close(fd)
		if err := syscall.SetNonblock(fd, true); err != nil {
			t.Fatal(err)
		}
		if err := syscall.Connect(fd, &syscall.SockaddrUnix{Name: path}); err != nil {
			if full = errors.Is(err, syscall.EAGAIN); !full {
				t.Skipf("this system does not tell a busy socket from a dead one: %v", err)
			}
			break
		}
	}
	if !full {
		t.Fatal("there is no end to the connections that it takes")
	}
	expectServed(t, path)
}

// A peer that has made its socket and does not listen yet refuses connections, as a dead
// one does.
func TestStartingSocketStays(t *testing.T) {
	path := socketPath(t)
	fd := bound(t, path)
	lock, err := lockSocket(path)
	if err != nil {
		t.Fatal(err)
	}
	if lock == nil {
		t.Skip("there are no locks on this system")
	}
	defer unlockSocket(path, lock)
	expectServed(t, path)
	if err := syscall.Listen(fd, 1); err != nil {
		t.Fatal(err)
	}
	expectServed(t, path)
}

// A socket without a file, as Linux has them, is served like any other.
func TestAbstractSocket(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("only Linux has them")
	}
	path := fmt.Sprintf("@conch-test-%d", os.Getpid())
	if !LeftBehind(path) {
		t.Error("it is known that nobody was killed")
	}
	s := serve(t, path, "a")
	answers(t, path, "a")
	if LeftBehind(path) {
		t.Error("a living peer passes for killed")
	}
	if made, err := s.restore(); made || err != nil {
		t.Errorf("it was made again: %v", err)
	}
	if l, err := ListenUnix(path); err == nil || !strings.Contains(err.Error(), "address already in use") {
		t.Errorf("a second one: %v, %v", l, err)
	}
	s.Close()
	answers(t, path, "")
	if files, err := filepath.Glob("@*"); err != nil || len(files) > 0 {
		t.Errorf("it has left %v, %v", files, err)
	}
}

package inbound

import (
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/conchlock/conch/internal/testkit/system"
)

// socketPath returns a path that is short enough for a socket, in a folder of its own.
func socketPath(t *testing.T) string {
	t.Helper()
	dir := system.ShortDir(t)
	return filepath.Join(dir, "run", "s")
}

// serve listens at a path until the test ends, and says name to whoever connects.
func serve(t *testing.T, path, name string) *Socket {
	t.Helper()
	s, err := ListenUnixMode(path, privateMode)
	if err != nil {
		t.Fatal(err)
	}
	var accepts sync.WaitGroup
	accepts.Go(func() {
		for {
			conn, err := s.Accept()
			if err != nil {
				return
			}
			conn.Write([]byte(name))
			conn.Close()
		}
	})
	t.Cleanup(func() { s.Close(); accepts.Wait() })
	return s
}

// answers checks who serves at a path, "" for nobody.
func answers(t *testing.T, path, want string) {
	t.Helper()
	got := make([]byte, 10)
	n := 0
	if conn, err := net.Dial("unix", path); err == nil {
		n, _ = conn.Read(got)
		conn.Close()
	}
	if string(got[:n]) != want {
		t.Errorf("%q serves at the socket, not %q", got[:n], want)
	}
}

// kill ends a socket as the death of its process does: what it has made stays.
func kill(s *Socket) {
	s.listener.Close()
	if s.lock != nil {
		s.lock.Close()
	}
}

func remove(t *testing.T, path string) {
	t.Helper()
	if err := os.RemoveAll(path); err != nil {
		t.Fatal(err)
	}
}

// A killed peer leaves something behind, one that closes its socket does not.
func TestLeftBehind(t *testing.T) {
	system.NeedSocketFiles(t)
	path := socketPath(t)
	expect := func(want bool, when string) {
		t.Helper()
		if got := LeftBehind(path); got != want {
			t.Errorf("%s: %t, want %t", when, got, want)
		}
	}
	expect(false, "before the first peer")
	s := serve(t, path, "a")
	expect(false, "while it serves")
	kill(s)
	expect(true, "after it was killed")
	s = serve(t, path, "b")
	expect(false, "while the next one serves")
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	expect(false, "after it was closed")
	if files, err := os.ReadDir(filepath.Dir(path)); err != nil || len(files) > 0 {
		t.Errorf("it has left %v, %v", files, err)
	}
	if err := os.WriteFile(path, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	expect(false, "where another file is")
	remove(t, path)

	kill(serve(t, path, "c"))
	remove(t, path)
	expect(true, "after it was killed, and its socket removed")
	over := false
	for range 2 {
		s = serve(t, path, "d")
		s.Leave(func() bool { return !over }, false)
		if err := s.Close(); err != nil {
			t.Fatal(err)
		}
		expect(!over, "after the next one was closed")
		over = true
	}
}

func TestAHiddenSocketIsLeftBehind(t *testing.T) {
	system.NeedSocketFiles(t)
	for _, lockDeleted := range []bool{false, true} {
		path := socketPath(t)
		s := serve(t, path, "a")
		s.Leave(func() bool { return true }, true)
		if lockDeleted {
			system.SkipUnderWine(t, "it shows a deleted file for as long as that is open")
			remove(t, path+lockSuffix)
		}
		if err := s.Close(); err != nil {
			t.Fatal(err)
		}

		_, err := os.Lstat(path)
		if stays := err == nil; stays != lockDeleted || !LeftBehind(path) {
			t.Errorf("lock deleted: %t; the socket stays: %t; LeftBehind: %t", lockDeleted, stays, LeftBehind(path))
		}
	}
}

// Of peers that start at the same moment, where one was killed, one gets the socket.
func TestOneGetsTheSocket(t *testing.T) {
	system.NeedSocketFiles(t)
	path := socketPath(t)
	for range 20 {
		kill(serve(t, path, "old"))
		var mu sync.Mutex
		var got []net.Listener
		var all sync.WaitGroup
		for range 8 {
			all.Go(func() {
				l, err := ListenUnix(path)
				mu.Lock()
				defer mu.Unlock()
				if err == nil {
					got = append(got, l)
				} else if !strings.Contains(err.Error(), "another process serves there") {
					t.Error(err)
				}
			})
		}
		all.Wait()
		if len(got) != 1 {
			t.Fatalf("%d have the socket", len(got))
		}
		if err := knock(path); err != nil {
			t.Error(err)
		}
		got[0].Close()
	}
}

// A socket that somebody has removed is made again, with its folder, and the peer that has
// taken its place meanwhile keeps it.
func TestRemovedSocket(t *testing.T) {
	system.SkipUnderWine(t, "it cannot remove a directory that had a file which is still open")
	path := socketPath(t)
	folder := filepath.Dir(path)
	a := serve(t, path, "a")
	restore := func(want bool, problem string) {
		t.Helper()
		made, err := a.restore()
		if made != want || (err == nil) != (problem == "") || err != nil && !strings.Contains(err.Error(), problem) {
			t.Errorf("made again: %t, %v; want %t, %q", made, err, want, problem)
		}
	}
	restore(false, "")
	for _, gone := range []string{path, path + lockSuffix, folder} {
		remove(t, gone)
		restore(gone != path+lockSuffix, "")
		answers(t, path, "a")
	}
	remove(t, folder)
	b := serve(t, path, "b")
	restore(false, "another process serves there")
	restore(false, "another process serves there")
	answers(t, path, "b")
	b.Close()
	restore(true, "")
	answers(t, path, "a")

	remove(t, folder)
	serve(t, path, "c")
	a.Close()
	answers(t, path, "c")
}

// Keep notices by itself, and says so.
func TestKeep(t *testing.T) {
	t.Parallel()
	path := socketPath(t)
	s := serve(t, path, "a")
	told := make(chan string, 10)
	s.Keep(func(text string) { told <- text })
	remove(t, path)
	if text := <-told; !strings.Contains(text, path+" was removed, and has been created again") {
		t.Error(text)
	}
	answers(t, path, "a")
}

//go:build unix

package service

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"os/exec"
	"testing"

	"github.com/conchlock/conch/internal/local"
)

// A Python program gets locks again after its peer was restarted, and a forked child gives
// back nothing that its parent holds.
func TestPythonGoesOn(t *testing.T) {
	t.Parallel()
	python, err := exec.LookPath("python3")
	if err != nil {
		t.Skip("there is no python3 to try the Python client with")
	}
	if _, err := os.ReadDir("../../clients/python/src/conch"); err != nil { // go test runs again when it has changed
		t.Fatal(err)
	}
	peer := join(t)
	first, path := serve(t, peer)
	p := exec.Command(python, "-c", `
from conch import *
c = Conch(ttl=60)
with c.lock("x") as hold:
    child = os.fork()
    if child == 0:
        hold.release()
        c.lock("child", wait=0).release()
        c.close()
        os._exit(0)
    print("note:", hold.note(), hold.set_note(b"row 17"), hold.note())
    print("child:", os.waitpid(child, 0)[1])
    try: c.lock("x", wait=0)
    except NotAcquired: print("held")
print("restart", flush=True)
input()
c.lock("x", wait=0).release()
print("again")
`)
	p.Env = append(os.Environ(), "CONCH_ADDR=unix:"+path, "PYTHONPATH=../../examples/python", "PYTHONDONTWRITEBYTECODE=1")
	p.Stderr = os.Stderr
	in, err := p.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	out, err := p.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := p.Start(); err != nil {
		t.Fatal(err)
	}
	defer func() { p.Process.Kill(); p.Wait() }()
	lines := bufio.NewReader(out)
	says := func(want string) {
		t.Helper()
		if line, err := lines.ReadString('\n'); line != want+"\n" {
			t.Fatalf("the program says %q, want %q: %v", line, want, err)
		}
	}
	says("note: b'' None b'row 17'")
	says("child: 0")
	says("held")
	says("restart")
	if err := first.Close(); err != nil {
		t.Fatal(err)
	}
	l, err := local.ListenUnix(path)
	if err != nil {
		t.Fatal(err)
	}
	second := New(peer)
	second.Serve(l)
	defer second.Close()
	fmt.Fprintln(in)
	says("again")
	io.Copy(io.Discard, lines)
}

package inbound

import (
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/conchlock/conch/internal/rpc/local"
)

// connection returns the end at the peer of one that this process has made.
func connection(t *testing.T, network, addr string) net.Conn {
	t.Helper()
	l, err := net.Listen(network, addr)
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	near, err := net.Dial(network, l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	far, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { near.Close(); far.Close() })
	return far
}

// Whoever speaks is told apart from whoever has connected, and from processes of other
// machines and namespaces that have the same number.
func TestCallerOf(t *testing.T) {
	conn := connection(t, "unix", filepath.Join(t.TempDir(), "s"))
	caller := CallerOf(conn, local.Process())
	if caller == nil {
		t.Fatal("this process is not found")
	}
	waited := make(chan bool)
	go func() { waited <- caller.Wait() }()
	caller.Close()
	if <-waited {
		t.Error("this process is said to have ended")
	}
	for what, name := range map[string]string{
		"nobody":           "",
		"another process":  local.ProcessName(os.Getppid()),
		"another machine":  "0" + local.Process(),
		"no name of a one": "x",
	} {
		if CallerOf(conn, name) != nil {
			t.Errorf("%s is taken for this one", what)
		}
	}
	if CallerOf(connection(t, "tcp", "127.0.0.1:0"), local.Process()) != nil {
		t.Error("somebody is found over TCP")
	}
}

// The end of a process is noticed, also if its parent has not asked for its exit code.
func TestCallerEnds(t *testing.T) {
	c := exec.Command("cat")
	in, err := c.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := c.Start(); err != nil {
		t.Fatal(err)
	}
	defer c.Wait()
	caller := watch(c.Process.Pid)
	if caller == nil {
		t.Skip("Linux before 5.3 does not tell when a process ends")
	}
	defer caller.Close()
	in.Close()
	if !caller.Wait() {
		t.Error("it is not noticed")
	}
}

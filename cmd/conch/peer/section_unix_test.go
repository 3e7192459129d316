//go:build unix

package peer

import (
	"bufio"
	"context"
	"io"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/conchlock/conch/cmd/conch/conchtest"
	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/internal/lab/cluster"
	"github.com/conchlock/conch/internal/lab/loopback"
)

// A peer that is interrupted inside its own section leaves it before it lets go
// of the lock. The shared file is a pipe here that takes the exit line late.
//
// It is not parallel, because a child of another test would keep the pipe open until its exec.
func TestInterruptedInside(t *testing.T) {
	path := filepath.Join(t.TempDir(), "pipe")
	if err := syscall.Mkfifo(path, 0o600); err != nil {
		t.Fatal(err)
	}
	addrs, err := loopback.Free(1)
	if err != nil {
		t.Fatal(err)
	}
	ctx, interrupt := context.WithCancel(t.Context())
	done := make(chan int, 1)
	go func() {
		done <- run(ctx, []string{"peer", "--name", "a", "--peer", "a=" + addrs[0], "--log-level", "off",
			"--enter-every", "1ms", "--work", "1h", "--critical-section", path}, strings.NewReader(""), io.Discard, io.Discard)
	}()
	next := func() string {
		f, err := os.Open(path) // waits for the writer, as the writer does for this
		if err != nil {
			t.Fatal(err)
		}
		defer f.Close()
		line, err := bufio.NewReader(f).ReadString('\n')
		if err != nil {
			t.Fatal(err)
		}
		return line
	}
	if line := next(); !strings.HasPrefix(line, "enter a ") {
		t.Fatalf("got %q", line)
	}
	interrupt()
	select {
	case code := <-done:
		t.Fatalf("the peer is gone, exit %d, and its exit is not written", code)
	case <-time.After(100 * time.Millisecond): // long enough for one that does not wait
	}
	if line := next(); !strings.HasPrefix(line, "exit a ") {
		t.Errorf("got %q", line)
	}
	if code := <-done; code != exit.OK {
		t.Errorf("exit %d", code)
	}
}

// Peers of a demo that do not end when they are told to are killed, all of them.
func TestDeafPeers(t *testing.T) {
	t.Parallel()
	c, err := cluster.Start(cluster.Config{Peers: 3, Algorithm: "relay", Discovery: "file", Dir: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	for _, p := range c.Peers {
		conchtest.Wait(t, p.Name+" to listen", p.Listens) // before that, SIGTERM ends a process that stands still
		p.Signal(syscall.SIGSTOP)
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := c.Stop(ctx); err == nil || strings.Count(err.Error(), "did not end when told to, and was killed") != 3 {
		t.Errorf("got %v", err)
	}
}

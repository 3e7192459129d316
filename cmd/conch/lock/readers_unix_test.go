//go:build unix

package lock

import (
	"bufio"
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/conchlock/conch/cmd/conch/conchtest"
	"github.com/conchlock/conch/internal/lab/loopback"
	"github.com/conchlock/conch/internal/testkit/system"
)

// A peer goes on when whoever reads its log and its answers has ended.
func TestPeerOutlivesItsReaders(t *testing.T) {
	t.Parallel()
	dir := system.ShortDir(t)
	addrs, err := loopback.Free(1)
	if err != nil {
		t.Fatal(err)
	}
	peer := exec.Command(os.Args[0], "peer", "--name", "a", "--peer", "a="+addrs[0], "--dir", dir, "--log-level", "info")
	in, err := peer.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	out, err := peer.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	log, err := peer.StderrPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := peer.Start(); err != nil {
		t.Fatal(err)
	}
	defer func() { peer.Process.Kill(); peer.Wait() }()
	if line, err := bufio.NewReader(out).ReadString('\n'); err != nil {
		t.Fatalf("the peer says %q: %v", line, err)
	}
	out.Close()
	log.Close()
	if _, err := in.Write([]byte("status\nhelp\n")); err != nil {
		t.Error(err)
	}
	for range 3 { // each leaves lines in the log
		if r := conchtest.StartLock(t, "unix:"+filepath.Join(dir, "conch.sock"), "x", "--", "true"); r.Wait() != 0 {
			t.Fatal(r.Err.String())
		}
	}
	if err := peer.Process.Signal(os.Interrupt); err != nil {
		t.Fatal(err)
	}
	if err := peer.Wait(); err != nil {
		t.Errorf("the peer was interrupted: %v", err)
	}
}

// Any other command ends without a word if its reader has gone before it writes.
func TestWriterOfAPipeEnds(t *testing.T) {
	t.Parallel()
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	r.Close()
	defer w.Close()
	var complaints bytes.Buffer
	cmd := exec.Command(os.Args[0], "config", "print")
	cmd.Stdout, cmd.Stderr = w, &complaints
	err = cmd.Run()
	if status, ok := cmd.ProcessState.Sys().(syscall.WaitStatus); !ok || status.Signal() != syscall.SIGPIPE || complaints.Len() > 0 {
		t.Errorf("it ends with %v and says %q", err, complaints.String())
	}
}

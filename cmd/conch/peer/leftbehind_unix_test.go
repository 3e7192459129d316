//go:build unix

package peer

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/conchlock/conch/internal/lab/loopback"
	"github.com/conchlock/conch/internal/rpc/local"
	"github.com/conchlock/conch/internal/server/inbound"
	"github.com/conchlock/conch/internal/testkit/child"
	"github.com/conchlock/conch/internal/testkit/system"
)

// Programs may outlive the run that was killed also when the next run, which takes care of
// that, ends in good order before it is over.
func TestCrashOutlivesAStop(t *testing.T) {
	t.Parallel()
	t.Run("voter", func(t *testing.T) { crashOutlivesAStop(t) })
	t.Run("without a vote", func(t *testing.T) { crashOutlivesAStop(t, "--peer", "b=127.0.0.1:1", "--voters", "b") })
}

func crashOutlivesAStop(t *testing.T, args ...string) {
	dir := system.ShortDir(t)
	addrs, err := loopback.Free(1)
	if err != nil {
		t.Fatal(err)
	}
	socket := filepath.Join(dir, "s")
	for _, end := range []os.Signal{os.Interrupt, os.Kill, os.Interrupt, os.Interrupt} {
		before := inbound.LeftBehind(socket)
		cmd := child.Self("peer", "--name", "a", "--peer", "a="+addrs[0], "--socket", socket, "--ttl", "1h", "--log-level", "off")
		cmd.Args = append(cmd.Args, args...)
		peer := child.Start(t, cmd, "TMPDIR="+dir) // Other tests leave sockets of background peers in the shared one.
		peer.Line()                                // It serves.
		peer.Process.Signal(end)
		peer.Wait()
		if got, want := inbound.LeftBehind(socket), before || end == os.Kill; got != want {
			t.Errorf("after %v: a crash is known: %t, want %t; the peer ended with %v:\n%s", end, got, want, peer.ProcessState, &peer.Err)
		}
	}
}

// Clients choose between the user's peers by the socket at the default place. That of a killed peer stays,
// because the peer may be restarting. A peer that was stopped must leave none, but still pass the crash on.
func TestAStoppedPeerLeavesNoDefaultSocket(t *testing.T) {
	t.Parallel()
	dir := system.ShortDir(t)
	addrs, err := loopback.Free(1)
	if err != nil {
		t.Fatal(err)
	}

	socket := filepath.Join(dir, "conch", local.SocketName)
	for _, end := range []os.Signal{os.Kill, os.Interrupt, os.Interrupt} {
		cmd := child.Self("peer", "--name", "a", "--peer", "a="+addrs[0], "--ttl", "1h", "--log-level", "off")
		peer := child.Start(t, cmd, "TMPDIR="+dir, "XDG_RUNTIME_DIR="+dir)
		peer.Line() // It serves.
		if err := peer.Process.Signal(end); err != nil {
			t.Fatal(err)
		}
		peer.Wait()

		_, err := os.Lstat(socket)
		if stays, want := err == nil, end == os.Kill; stays != want {
			t.Errorf("after %v: the socket stays: %t, want %t", end, stays, want)
		}
		if !inbound.LeftBehind(socket) {
			t.Errorf("after %v, the crash is forgotten", end)
		}
	}
}

//go:build unix

package lock

import (
	"encoding/json"
	"errors"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/conchlock/conch/client"
	"github.com/conchlock/conch/cmd/conch/conchtest"
	"github.com/conchlock/conch/internal/lab/loopback"
	"github.com/conchlock/conch/internal/testkit/child"
	"github.com/conchlock/conch/internal/testkit/system"
)

// A peer whose file descriptors are used up goes on, keeps what its programs hold, and
// takes new ones when there is room again.
func TestDescriptorsUsedUp(t *testing.T) {
	t.Parallel()
	dir := system.ShortDir(t)
	addrs, err := loopback.Free(1)
	if err != nil {
		t.Fatal(err)
	}
	peer := child.Start(t, exec.Command("sh", "-c", `ulimit -n 40 && exec "$@"`, "sh", os.Args[0], "peer", "--name", "a", "--peer", "a="+addrs[0], "--dir", dir, "--ttl", "1m", "--log-level", "off", "--log-format", "json")) // a busy machine costs nobody a lease
	peer.Line()                                                                                                                                                                                                                // It serves.
	socket := filepath.Join(dir, "conch.sock")
	program, err := client.Dial(t.Context(), client.Config{Addr: "unix:" + socket, TTL: time.Minute})
	if err != nil {
		t.Fatal(err)
	}
	defer program.Close()
	hold, err := program.Mutex("x").Lock(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	var conns []net.Conn
	for range 100 { // more than it can take: the rest waits for it
		conn, err := net.Dial("unix", socket)
		if err != nil {
			t.Fatal(err)
		}
		conns = append(conns, conn)
	}
	if line := peer.ErrLine(); !strings.Contains(line, "too many open files") || !json.Valid([]byte(line)) {
		t.Fatalf("the peer says %q", line)
	}
	// This process has had its share.
	if _, err := client.Dial(t.Context(), client.Config{Addr: "unix:" + socket}); !errors.Is(err, client.ErrTooMany) || !errors.Is(err, client.ErrNoPeer) {
		t.Errorf("one more connection: %v", err)
	}
	for range 20 { // over connections that are there
		h, err := program.Mutex("y").Lock(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		if err := h.Unlock(); err != nil {
			t.Error(err)
		}
	}
	for _, conn := range conns {
		conn.Close()
	}
	if r := conchtest.StartLock(t, "unix:"+socket, "y", "--", "true"); r.Wait() != 0 {
		t.Errorf("when there is room again: %s", r.Err.String())
	}
	if err := hold.Unlock(); err != nil {
		t.Errorf("what was held before: %v", err)
	}
}

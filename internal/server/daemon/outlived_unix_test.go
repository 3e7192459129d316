//go:build unix

package daemon

import (
	"net"
	"os"
	"path/filepath"
	"runtime"
	"testing"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/discovery"
	"github.com/conchlock/conch/internal/testkit/system"
)

// Jobs may outlive a peer that was killed. The next one of its name and port is told, whatever
// its other flags are, until no job can rely on the dead one.
func TestJobsOutlived(t *testing.T) {
	t.Setenv("TMPDIR", system.ShortDir(t))
	folder, err := ownFolder()
	if err != nil {
		t.Fatal(err)
	}
	socket := filepath.Join(folder, jobsPrefix("d")+"1.sock")
	l, err := net.Listen("unix", socket)
	if err != nil {
		t.Fatal(err)
	}
	outlived := func(name, port string) bool {
		o := Config{Peer: conch.Config{Name: name, TTL: time.Nanosecond, Discovery: discovery.Static(discovery.Peers{name: "10.0.0.1:" + port})}}
		left := o.jobsOutlived()
		if port == "7401" {
			o.forget(left)
		}
		return len(left) > 0
	}
	if outlived("d", "7400") {
		t.Error("the peer lives")
	}
	l.(*net.UnixListener).SetUnlinkOnClose(false)
	l.Close()
	if !outlived("d", "7400") || outlived("e", "7400") {
		t.Error("it is not told, or another one is")
	}
	if err := os.WriteFile(portFile(socket), []byte("7401"), 0o600); err != nil {
		t.Fatal(err)
	}
	if unknown := (&Config{Peer: conch.Config{Name: "d", Discovery: discovery.Static(nil)}}); len(unknown.jobsOutlived()) == 0 {
		t.Error("a peer that does not know its port is not told")
	}
	if outlived("d", "7400") || !outlived("d", "7401") {
		t.Error("the port does not count")
	}
	for outlived("d", "7401") { // until the timer has removed the socket
		runtime.Gosched()
	}
}

package lock

import (
	"net"
	"strings"
	"testing"

	"github.com/conchlock/conch/cmd/conch/conchtest"
)

// With -E 0, a busy lock is no failure. But without a majority the command runs nowhere.
func TestWaitReportsOutage(t *testing.T) {
	t.Parallel()
	silent, err := net.Listen("tcp", "127.0.0.1:0") // The other voter never answers.
	if err != nil {
		t.Fatal(err)
	}
	defer silent.Close()
	_, addr := conchtest.Alone(t, "--peer", "b="+silent.Addr().String())
	r := conchtest.StartLock(t, addr, "x", "-w", "0.9", "-E", "0", "--", "hostname")
	if r.Wait() != 0 || r.Out.Len() > 0 || !strings.Contains(r.Err.String(), "no majority") {
		t.Errorf("%v, stdout %q, stderr %q", r.ProcessState, r.Out.String(), r.Err.String())
	}
}

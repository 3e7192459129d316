package ask

import (
	"io"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/conchlock/conch/cmd/conch/conchtest"
	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/internal/testkit/longtest"
)

func TestVotersRefusesBadUsage(t *testing.T) {
	for line, want := range map[string]string{
		"voters add 10.0.0.4:7400":         "write NAME or NAME=HOST:PORT",
		"voters add d=10.0.0.4":            "HOST:PORT",
		"voters remove D":                  `"D"`,
		"voters address b":                 "write NAME=HOST:PORT",
		"voters ttl 2x":                    "write a positive duration",
		"voters ttl 1ms":                   "use 100ms to 24h",
		"voters replace-after 0":           "or off",
		"voters replace-after 1ms":         "at least 1s",
		"voters ttl 1s --wait 0":           "must be positive",
		"voters recover x --yes --dry-run": "contradict each other",
	} {
		conchtest.Refuses(t, program(), line, exit.Misused, want)
	}
	conchtest.Refuses(t, program(), "voters recover "+t.TempDir(), exit.False, "is not the directory of a peer")
}

// The peer that is recovered has missed a note, which only the other survivor has.
func TestRecover(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	e := newEstate(t, time.Second, false)
	a, b := filepath.Join(e.dir, "a"), filepath.Join(e.dir, "b")
	e.ready("abc")
	e.change("a", "ttl", "1100ms")
	e.stop("a", syscall.SIGKILL)
	e.must("note", "set", "x", "missed by a", "--wait", "5m", "--addr", e.sockets("b"))
	conchtest.Refuses(t, program(), "voters recover --yes "+a+" "+b, exit.False, "in use by another process")
	e.stop("b", syscall.SIGKILL)
	e.stop("c", syscall.SIGKILL)

	conchtest.Refuses(t, program(), "voters recover "+a, exit.False, "nothing was changed")
	if out := e.must("voters", "recover", "--dry-run", a, b); !strings.Contains(out, "Lost voters: c.") || !strings.Contains(out, "ARE A MAJORITY") ||
		!strings.Contains(out, "missed a rise of the TTL") {
		t.Errorf("the dry run says: %s", out)
	}
	floor := time.Now().Add(time.Hour).UnixMicro()
	asked := conchtest.Spawn(t, os.Args[0], "voters", "recover", a, b, "--floor", strconv.FormatInt(floor, 10))
	asked.Await("Type yes")
	if _, err := io.WriteString(asked.In, "yes\n"); err != nil {
		t.Fatal(err)
	}
	asked.Exits(0)

	e.start("a", "abc")
	e.start("c", "abc") // It is of the old cluster, and must be refused.
	job := conchtest.Spawn(t, os.Args[0], "lock", "x", "--addr", e.sockets("a"), "--", "sh", "-c", "echo $CONCH_TOKEN")
	job.Exits(0)
	fields := strings.Fields(job.Printed())
	if token, _ := strconv.ParseInt(fields[len(fields)-1], 10, 64); token <= floor {
		t.Errorf("the token is not above %d: %s", floor, job.Printed())
	}
	if note := e.must("note", "get", "x", "--addr", e.sockets("a")); !strings.HasPrefix(note, "missed by a") {
		t.Errorf("the note is %q", note)
	}
	if code, out, _ := runConch(t, "voters", "--addr", e.sockets("c")); code != exit.False {
		t.Errorf("c has a majority: %s", out)
	}
}

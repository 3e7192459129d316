//go:build unix

package lock

import (
	"os"
	"strings"
	"syscall"
	"testing"

	"github.com/conchlock/conch/cmd/conch/conchtest"
	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/internal/testkit/child"
)

// A command inside another one waits for a slot that somebody else has, and says so.
func TestNestedSlotWaits(t *testing.T) {
	t.Parallel()
	_, addr := conchtest.Alone(t)
	self := os.Args[0]
	other := conchtest.StartLock(t, addr, "pool", "--slots", "2", "--label", "the other", "--", "sleep", "1000")
	conchtest.Wait(t, "the other slot to be taken", func() bool {
		code, _, _ := runConch(t, "leader", "pool", "--addr", addr)
		return code == exit.OK
	})
	nested := child.Start(t, child.Self("lock", "pool", "--slots", "2", "--", self, "lock", "pool", "--slots", "2", "--", "true"), "CONCH_ADDR="+addr)
	if line := nested.ErrLine(); !strings.Contains(line, `waiting for a slot of "pool"`) {
		t.Errorf("it says %q", line)
	}
	signalRun(t, other, syscall.SIGTERM)
	other.Wait()
	nested.Exits(0)
}

// It does not wait if the commands around it have all the slots.
func TestNestedSlotWithoutRoom(t *testing.T) {
	t.Parallel()
	_, addr := conchtest.Alone(t)
	slot := " -- " + os.Args[0] + " lock pool --slots 2"
	r := conchtest.StartLock(t, addr, strings.Fields("pool --slots 2"+slot+slot+" -- true")...)
	if code := r.Wait(); code != exit.NotAcquired || !strings.Contains(r.Err.String(), "it would wait for itself") {
		t.Errorf("exit %d, %s", code, r.Err.String())
	}
}

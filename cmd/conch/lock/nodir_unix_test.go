//go:build unix

package lock

import (
	"strings"
	"testing"

	"github.com/conchlock/conch/cmd/conch/conchtest"
	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/internal/rpc/local"
	"github.com/conchlock/conch/internal/testkit/system"
)

func TestJobNeedsAStateDirectory(t *testing.T) {
	t.Parallel()
	socket := system.ShortDir(t) + "/s"
	conchtest.Alone(t, "--dir", "", "--socket", socket)
	addr := local.UnixPrefix + socket

	// No other machine runs the job either, so --code-not-acquired must not hide the refusal.
	job := conchtest.StartLock(t, addr, "report", "--once", "today", "--code-not-acquired", "0", "--", "echo", "ran")
	if job.Wait() != exit.False || job.Out.String() != "" || !strings.Contains(job.Err.String(), "start it with --dir") {
		t.Errorf("the job is not refused: %s", job.Printed())
	}
	conchtest.StartLock(t, addr, "report", "--", "true").Exits(exit.OK)

	_, durable := conchtest.Alone(t)
	conchtest.StartLock(t, durable, "report", "--once", "today", "--", "true").Exits(exit.OK)
}

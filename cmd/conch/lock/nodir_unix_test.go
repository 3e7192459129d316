//go:build unix

package lock

import (
	"strings"
	"testing"

	"github.com/conchlock/conch/cmd/conch/conchtest"
	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/internal/rpc/local"
)

func TestJobRecordOnlyInMemoryGetsAWarning(t *testing.T) {
	t.Parallel()
	const warning = "only in memory"
	socket := t.TempDir() + "/s"
	conchtest.Alone(t, "--dir", "", "--socket", socket, "--ttl", "1s")
	_, durable := conchtest.Alone(t)
	for addr, want := range map[string]bool{local.UnixPrefix + socket: true, durable: false} {
		job := conchtest.StartLock(t, addr, "report", "--once", "today", "--", "true")
		if code := job.Wait(); code != exit.OK || strings.Contains(job.Err.String(), warning) != want {
			t.Errorf("the job exits with %d, want a warning: %t: %s", code, want, job.Err.String())
		}
		if _, out, _ := runConch(t, "status", "--addr", addr); strings.Contains(out, warning) != want {
			t.Errorf("status, want a warning: %t: %s", want, out)
		}
	}
}

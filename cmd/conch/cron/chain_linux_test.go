package cron

import (
	"strings"
	"testing"

	"github.com/conchlock/conch/view"
)

func TestFailureInAChainFailsItsLine(t *testing.T) {
	const dump = "DUE sh -c 'exit 3' | cat && echo re''placed"
	m := withMissedRuns(t, "# conch: piped", dump, "# conch: bare --overlap", dump, "# conch: awaited", dump+" &")
	runner := m.conch("cron shop tab")
	runner.Await("shop/bare: conch: warning: the command has failed: exit status 3")
	for _, job := range []string{"shop/piped", "shop/awaited"} {
		runner.Await(job + ": conch: after")
		m.expect(job, view.JobFailed)
	}
	if strings.Contains(runner.Printed(), "replaced") {
		t.Errorf("a line has gone on after the failure:\n%s", runner.Printed())
	}
}

// timeout leaves the line's process group, so it gets the signal only if the shell above it has no trap.
func TestStopReachesTimeoutInAPipeline(t *testing.T) {
	const line = `DUE timeout 1000 sh -c 'trap "echo stop""ped >&2; exit" TERM; echo rea""dy >&2; while :; do sleep 1; done' | cat`
	m := withMissedRuns(t, "# conch: locked", line, "# conch: bare --overlap", line, "SHELL=bash", "# conch: bash", line)
	runner := m.conch("cron shop tab --drain 0")
	jobs := []string{"shop/locked", "shop/bare", "shop/bash"}
	for _, job := range jobs {
		runner.Await(job + ": ready")
	}

	m.stop(runner)
	for _, job := range jobs {
		runner.Await(job + ": stopped")
	}
}

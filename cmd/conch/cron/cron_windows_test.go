package cron

import (
	"testing"

	"github.com/conchlock/conch/cmd/conch/conchtest"
	"github.com/conchlock/conch/cmd/conch/exit"
)

func TestWindowsRunsNoJobs(t *testing.T) {
	for _, line := range []string{"cron shop tab", "cron shop tab --rerun report"} {
		conchtest.Refuses(t, program(), line, exit.Misused, "Task Scheduler")
	}
}

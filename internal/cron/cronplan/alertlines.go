package cronplan

import (
	"errors"
	"maps"
	"slices"

	"github.com/conchlock/conch/internal/cron/crontab"
)

// brokenAfter is how many runs of a line with conch alerts must fail in a row. A single failure is often only
// that of a ping to an outside monitor.
const brokenAfter = 3

// AlertLines follows one machine's lines with --everywhere and conch alerts. They have no record, so nothing
// else would notice that alerts are no longer sent. The zero value knows of no failure.
type AlertLines struct {
	failures map[string]int // in a row, by command, so that an edit of the command ends the problem at once
}

// Ended takes the result of a line with --everywhere. The error may have the method ExitCode.
func (a *AlertLines) Ended(j *crontab.Job, err error) {
	if err == nil || !j.SendsAlerts() {
		delete(a.failures, j.Command)
		return
	}

	if a.failures == nil {
		a.failures = make(map[string]int)
	}
	a.failures[j.Command]++
	if couldNotRun(err) { // A missing program does not come back by itself.
		a.failures[j.Command] = brokenAfter
	}
}

// couldNotRun reports whether a shell has not found a program, or could not start it.
func couldNotRun(err error) bool {
	var exited interface{ ExitCode() int }
	return errors.As(err, &exited) && (exited.ExitCode() == 126 || exited.ExitCode() == 127)
}

// Broken returns the lines of a file that keep failing. It forgets the commands that the file lacks.
func (a *AlertLines) Broken(f *crontab.File) (lines []*crontab.Job) {
	maps.DeleteFunc(a.failures, func(command string, _ int) bool {
		return !slices.ContainsFunc(f.Jobs, func(j *crontab.Job) bool { return j.Command == command })
	})

	for _, j := range f.Jobs {
		if j.Everywhere && a.failures[j.Command] >= brokenAfter {
			lines = append(lines, j)
		}
	}
	return lines
}

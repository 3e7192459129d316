package show

import (
	"cmp"
	"fmt"
	"io"
	"strconv"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/conchlock/conch/view"
)

// Jobs writes a table of jobs, and why those that are failing have failed.
func Jobs(out io.Writer, list *view.Jobs) error {
	w := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	if len(list.Jobs) > 0 {
		fmt.Fprintln(w, "JOB\tSCHEDULE\tSTATE\tNEXT\tMISSED\tLAST FAILURE\tLAST SUCCESS\tTOOK\tBY")
	}
	for i := range list.Jobs {
		j := &list.Jobs[i]
		success := "-\t-\t-"
		if r := j.Success; r != nil {
			success = fmt.Sprintf("%s ago\t%s\t%s", Age(list.At.Sub(r.At)), Age(r.Took), cmp.Or(Text(r.By), "-"))
		}
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\t%s\n", j.Name, cmp.Or(Text(j.Schedule), "-"), jobState(j, list.At), nextAndMissed(j, list.At), lastFailure(j.Failure, list.At), success)
	}
	for i := range list.Jobs {
		j := &list.Jobs[i]
		if j.Warning != "" {
			fmt.Fprintf(w, "%s: %s\n", j.Name, Text(j.Warning))
		}
		if j.Failing {
			fmt.Fprintf(w, "%s: %s by %s has failed: %s\n", j.Name, Text(j.Failure.Key), Text(j.Failure.By), Text(j.Failure.Error))
		}
	}
	return w.Flush()
}

func jobState(j *view.Job, at time.Time) string {
	var states []string
	if j.Running != nil {
		states = append(states, "running for "+Age(j.Running.Took))
	}
	switch {
	case j.Failing && j.Failure.Count > 1:
		states = append(states, fmt.Sprintf("failed %d times", j.Failure.Count))
	case j.Failing:
		states = append(states, "failed")
	}
	if j.Overdue {
		states = append(states, "overdue by "+Age(at.Sub(j.Due)))
	}
	return cmp.Or(strings.Join(states, ", "), "ok")
}

// nextAndMissed returns two columns. They are unknown for a job without a schedule, and at a peer of an
// earlier version.
func nextAndMissed(j *view.Job, at time.Time) string {
	if j.Next.IsZero() {
		return "-\t-"
	}
	missed := strconv.Itoa(j.Missed)
	if j.Missed >= view.MaxMissed {
		missed += "+"
	}
	if j.Missed > 0 {
		missed += fmt.Sprintf(", last %s ago", Age(at.Sub(j.LastMissed)))
	}
	return fmt.Sprintf("in %s\t%s", Age(j.Next.Sub(at)), missed)
}

func lastFailure(f *view.Failure, at time.Time) string {
	switch {
	case f == nil:
		return "-"
	case f.ExitCode != 0:
		return fmt.Sprintf("%s ago, exit %d", Age(at.Sub(f.At)), f.ExitCode)
	}
	return Age(at.Sub(f.At)) + " ago"
}

package problems

import (
	"fmt"
	"strings"
	"time"

	"github.com/conchlock/conch/internal/jobs/period"
	"github.com/conchlock/conch/internal/text/cronname"
	"github.com/conchlock/conch/internal/text/words"
	"github.com/conchlock/conch/view"
)

const (
	// RetryTime is how long a job with attempts left may fail unreported, as in the alert ConchJobFailing.
	RetryTime = 15 * time.Minute
	// flakyTime is how long a job counts as flaky after a failure has cost it a period.
	flakyTime = time.Hour
)

// The kinds of problems with a list of jobs, as opposed to those of a listed job.
const (
	JobsIncomplete     view.ProblemKind = "jobs_incomplete"
	ScheduleUnreadable view.ProblemKind = "schedule_unreadable"
	NoJobs             view.ProblemKind = "no_jobs"
)

// JobDoubts returns the reasons why the list of the jobs with a prefix does not prove that all is well,
// even if it has no alarm. JobsIncomplete comes first.
func JobDoubts(list *view.Jobs, prefix string) (doubts []view.Problem) {
	if list.Incomplete != "" {
		doubts = append(doubts, view.Problem{Kind: JobsIncomplete, Text: "the list may be incomplete: " + list.Incomplete})
	} else if len(list.Jobs) == 0 && prefix != "" {
		doubts = append(doubts, view.Problem{Kind: NoJobs, Text: fmt.Sprintf("no job whose name begins with %q has ever run", prefix)})
	}
	var unreadable []string
	for i := range list.Jobs {
		if j := &list.Jobs[i]; lacksSchedule(j) {
			unreadable = append(unreadable, j.Name)
		}
	}
	if len(unreadable) > 0 {
		text := fmt.Sprintf("peer %s cannot read the schedule of %s: upgrade it, or ask another peer", list.Peer, words.List(unreadable))
		doubts = append(doubts, view.Problem{Kind: ScheduleUnreadable, Subject: list.Peer, Text: text})
	}
	return doubts
}

// lacksSchedule reports whether a job has run on a schedule that the peer does not understand.
func lacksSchedule(j *view.Job) bool {
	if j.Success == nil || j.Schedule != "" {
		return false
	}
	_, scheduled := period.Parse(j.Success.Key)
	return scheduled
}

// problemOf returns what is wrong with a job.
func problemOf(j *view.Job, now time.Time) (p Problem, found bool) {
	p = Problem{Key: JobKey + j.Name, Text: j.Brief(now), Episode: string(j.State)}
	switch {
	case j.Crontab.Retired: // Its pause and its last failures no longer matter.
		return p, false
	case j.Pause != nil:
		return p, j.Pause.Overlong
	case j.State == view.JobHung && j.Running != nil:
		p.Episode += j.Running.At.UTC().String()
		return p, true
	case j.State == view.JobFailed && j.Failure != nil:
		p.Episode += j.Failure.Since.UTC().String()
	}
	if j.Failure != nil && p.IsCheck() {
		p.Alarm = cronname.AlarmID(j.Failure.Error)
	}
	flaky := isFlaky(j, now)
	if flaky && !j.State.Alarming() {
		p.Text = fmt.Sprintf("%s has lost runs in the last hour. Its last failure was on %s (%s). See conch jobs %s --runs",
			j.Name, j.Failure.Host(), j.Failure.Error, words.LockForShell(j.Name))
	}
	p.Undecided = !flaky && isRetrying(j, now)
	// A run that is unknown at this peer may be hung or failed at another.
	p.Unsteady = flaky || j.Unknown != nil || isSideFailure(j, now)
	return p, flaky || j.State.Alarming()
}

// IsCheck reports whether the problem is that of the check of a crontab.
func (p Problem) IsCheck() bool {
	return strings.HasPrefix(p.Key, JobKey) && strings.HasSuffix(p.Key, cronname.Check(""))
}

// isFlaky reports whether a job has lately both failed and missed a period. Such a job has one lasting
// problem, which its successes in between do not end. A job that does nothing but fail is not flaky.
func isFlaky(j *view.Job, now time.Time) bool {
	if j.Failure == nil || !Within(j.LastMissed, flakyTime, now) {
		return false
	}
	if j.Failing {
		return Within(j.Failure.Since, flakyTime, now)
	}
	return Within(j.Failure.At, flakyTime, now)
}

// isRetrying reports whether a job has only just begun to fail, and one of its attempts may still succeed.
func isRetrying(j *view.Job, now time.Time) bool {
	failing := j.Failing && j.Failure != nil
	tooLate := j.Overdue || j.ExhaustedKeys > 0
	if !failing || tooLate || hasMovedOn(j) {
		return false
	}
	trying := j.Attempts > 0 && j.Running != nil // AttemptsUsed counts this run.
	maySucceed := trying || j.AttemptsUsed < j.Attempts
	return maySucceed && isFresh(j.Failure, now)
}

// hasMovedOn reports whether a failing job has left a scheduled time behind. The run for the next time is
// no retry.
func hasMovedOn(j *view.Job) bool {
	if j.Schedule == "" {
		return false
	}
	runsAnotherTime := j.Running != nil && j.Running.Key != j.Failure.Key
	return runsAnotherTime || j.Failure.Count > j.Attempts
}

// isSideFailure reports whether a job is failed because of a key without attempts, and its latest
// failure is only a brief one of another key.
func isSideFailure(j *view.Job, now time.Time) bool {
	if j.ExhaustedKeys == 0 || j.Failure == nil {
		return false
	}
	brief := !j.Failing || isFresh(j.Failure, now)
	return brief && j.Failure.Key != j.ExhaustedKey
}

// isFresh reports whether the first of a row of failures has ended less than RetryTime ago. Only its
// start is known, so the length of the latest run stands in for its own.
func isFresh(f *view.Failure, now time.Time) bool {
	return Within(f.Since.Add(f.Took), RetryTime, now)
}

// Within reports whether t is less than d away from now. A time far in the future comes from a wrong
// clock, and must not hold back a message.
func Within(t time.Time, d time.Duration, now time.Time) bool { return now.Sub(t).Abs() < d }

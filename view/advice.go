package view

import (
	"fmt"
	"regexp"
	"strings"
	"time"

	"github.com/conchlock/conch/internal/text/age"
	"github.com/conchlock/conch/internal/text/words"
)

// Explain says what has happened to a job and what to do about it, such as "export failed on web2 at
// 03:00 (exit code 2). To run it again: conch lock export --rerun -- COMMAND". It returns "" if the
// job is ok or running. Times are in the zone of now. The text is meant for people, and its wording
// may change.
func (j *Job) Explain(now time.Time) string {
	name := words.ForShell(j.Name)
	rerun := fmt.Sprintf("conch lock %s --rerun -- COMMAND", name)
	switch {
	case j.State == JobPaused && j.Pause != nil:
		return fmt.Sprintf("%s is paused %s. To resume it: conch jobs resume %s", j.Name, j.Pause.Describe(now), name)
	case j.State == JobHung && j.Running != nil:
		return fmt.Sprintf("%s hangs: it has been running on %s for %s, so its next run is overdue. To end it: conch unlock %s --force --reason 'it hangs'. To limit its runs, use --max-time.",
			j.Name, j.Running.Host(), age.Format(j.Running.Took), name)
	case j.State.Alarming() && j.Running != nil:
		return fmt.Sprintf("%s It has been running again on %s for %s.", j.trouble(now), j.Running.Host(), age.Format(j.Running.Took))
	case j.State == JobFailed:
		return fmt.Sprintf("%s To run it again: %s", j.trouble(now), rerun)
	case j.State == JobOverdue:
		return fmt.Sprintf("%s Check that its scheduler starts it. To run it now: %s", j.trouble(now), rerun)
	}
	return ""
}

// trouble says how a job has failed, or since when it is overdue.
func (j *Job) trouble(now time.Time) string {
	f := j.Failure
	if !j.Failing || f == nil {
		last := "has never succeeded"
		if r := j.Success; r != nil {
			last = fmt.Sprintf("last succeeded on %s %s", r.Host(), at(r.At, now))
		}
		return fmt.Sprintf("%s is overdue: it was due %s, and %s.", j.Name, at(j.Due, now), last)
	}
	times, how := "", f.Error
	if f.Count > 1 {
		times = fmt.Sprintf(" %d times, last", f.Count)
	}
	if code := fmt.Sprintf("exit code %d", f.ExitCode); f.ExitCode > 0 && strings.HasSuffix(how, code) {
		how = code
	} else if f.ExitCode > 0 {
		how = code + ": " + how
	}
	text := fmt.Sprintf("%s failed%s on %s %s (%s).", j.Name, times, f.Host(), at(f.At, now), how)
	if j.Attempts > 0 && j.AttemptsUsed >= j.Attempts && j.Running == nil {
		text += " It has no attempts left."
	}
	return text
}

// Warnings returns what an operator should know about a job, whatever its state is. Each text names
// the job. Times are in the zone of now.
func (j *Job) Warnings(now time.Time) (warnings []string) {
	if j.Warning != "" {
		warnings = append(warnings, j.Name+": "+j.Warning)
	}
	if p := j.Pause; p != nil && p.Overlong {
		warnings = append(warnings, fmt.Sprintf("%s has been paused for %s, %s. To resume it: conch jobs resume %s",
			j.Name, age.Format(now.Sub(p.Since)), p.Describe(now), words.ForShell(j.Name)))
	}
	if r := j.Unchecked; r != nil {
		warnings = append(warnings, fmt.Sprintf("%s was run on %s %s by an earlier release of Conch, which ignores pauses and --attempts. Upgrade Conch there.",
			j.Name, r.Host(), at(r.At, now)))
	}
	return warnings
}

// Describe says who has paused a job, for how long and why, as in "by alice@web1 since 14:02, until
// 16:02: disk swap". Times are in the zone of now.
func (p *Pause) Describe(now time.Time) string {
	text := fmt.Sprintf("by %s since %s", p.By, moment(p.Since, now))
	if !p.Until.IsZero() {
		text += ", until " + moment(p.Until, now)
	}
	if p.Reason != "" {
		text += ": " + p.Reason
	}
	return text
}

// defaultLabel matches the start of a label such as "deploy@web1 (process 4711, worker)".
var defaultLabel = regexp.MustCompile(`^[^(]*@(\S+) \(process`)

// Host returns the machine that has done a run, if By is a default label. Otherwise it returns By.
func (r *Run) Host() string {
	if m := defaultLabel.FindStringSubmatch(r.By); m != nil {
		return m[1]
	}
	return r.By
}

// moment writes a time as "03:00" if it is on the day of now, and otherwise as "Dec 26 at 03:00".
func moment(t, now time.Time) string {
	switch t = t.In(now.Location()); {
	case t.Year() != now.Year():
		return t.Format("Jan 2, 2006 at 15:04")
	case t.YearDay() != now.YearDay():
		return t.Format("Jan 2 at 15:04")
	}
	return t.Format("15:04")
}

// at is moment with its preposition.
func at(t, now time.Time) string {
	text := moment(t, now)
	if strings.Contains(text, " ") {
		return "on " + text
	}
	return "at " + text
}

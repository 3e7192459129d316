package view

import (
	"fmt"
	"regexp"
	"strings"
	"time"

	"github.com/conchlock/conch/internal/text/age"
	"github.com/conchlock/conch/internal/text/words"
)

// Advice says what has happened to a job and what to do about it. It is meant for people, and its
// wording may change.
type Advice struct {
	What  string   `json:"what"` // whole sentences
	Steps []Action `json:"steps,omitempty"`
}

// Action is something that an operator can do about a job.
type Action struct {
	To      string `json:"to"`      // such as "To run it again"
	Command string `json:"command"` // for a shell; COMMAND stands for the job's own command
}

// Explain returns the Advice in one line, such as "export failed on web2 at 03:00 UTC (exit code 2). To
// run it again: conch lock export --rerun -- COMMAND". It returns "" if the job is ok or running.
func (j *Job) Explain(now time.Time) string {
	a := j.Advice(now)
	text, separator := a.What, " "
	for _, s := range a.Steps {
		text, separator = text+separator+s.To+": "+s.Command, ". "
	}
	return text
}

// Advice returns the zero value if the job is ok or running. Times are in the zone of now.
func (j *Job) Advice(now time.Time) Advice {
	name := words.LockForShell(j.Name)
	rerun := fmt.Sprintf("conch lock %s --rerun -- COMMAND", name)
	switch {
	case j.State == JobPaused && j.Pause != nil:
		a := Advice{What: fmt.Sprintf("%s is paused %s.", j.Name, j.Pause.Describe(now))}
		if j.Running != nil {
			a.What += fmt.Sprintf(" It is still running on %s.", j.Running.Host())
			a.Steps = []Action{{"To end that run", "conch unlock " + name + " --force --reason 'it is paused'"}}
		}
		return Advice{a.What, append(a.Steps, Action{"To resume it", "conch jobs resume " + name})}
	case j.State == JobHung && j.Running != nil:
		end := "conch unlock " + name + " --force --reason 'it hangs'"
		return Advice{
			fmt.Sprintf("%s hangs: it has been running on %s for %s, so its next run is overdue. To limit its runs, use --max-time.", j.Name, j.Running.Host(), age.Format(j.Running.Took)),
			[]Action{{"To end this run", end}, {"To stop the job everywhere", "conch jobs pause " + name + " --no-wait && " + end}},
		}
	case j.Unknown != nil:
		what := fmt.Sprintf("Cannot tell whether %s is still running: it began on %s %s, and some peers do not answer.", j.Name, j.Unknown.Host(), at(j.Unknown.At, now))
		if j.State.Alarming() {
			what = j.trouble(now) + " " + what
		}
		return Advice{what, []Action{{"To see which peers", "conch status"}}}
	case j.ExhaustedKeys > 0 && (j.Running == nil || j.Running.Key != j.ExhaustedKey):
		return Advice{j.trouble(now), j.keySteps()}
	case j.State.Alarming() && j.Running != nil:
		return Advice{What: fmt.Sprintf("%s It has been running again on %s for %s.", j.trouble(now), j.Running.Host(), age.Format(j.Running.Took))}
	case j.State == JobFailed:
		return Advice{j.trouble(now), []Action{{"To run it again", rerun}}}
	case j.State == JobOverdue:
		return Advice{j.trouble(now) + " Check that its scheduler starts it.", []Action{{"To run it now", rerun}}}
	}
	return Advice{}
}

// keySteps says what to do about ExhaustedKey. A plain --rerun would take the job's latest key instead.
func (j *Job) keySteps() []Action {
	name, key, dashes := words.LockForShell(j.Name), words.ForShell(j.ExhaustedKey), ""
	if strings.HasPrefix(j.ExhaustedKey, "-") {
		dashes = "-- "
	}
	steps := []Action{{"To run that key again", fmt.Sprintf("conch lock %s --once %s --rerun -- COMMAND", name, key)}}
	if j.ExhaustedKeys > 1 {
		steps = append(steps, Action{fmt.Sprintf("To list all %d such keys", j.ExhaustedKeys), "conch jobs " + name + " --runs"})
	}
	return append(steps, Action{"To forget that key", fmt.Sprintf("conch jobs forget %s %s%s", name, dashes, key)})
}

// trouble says how a job has failed, or since when it is overdue.
func (j *Job) trouble(now time.Time) string {
	switch f := j.Failure; {
	case j.ExhaustedKeys > 0 && f != nil && (j.Failing || f.Key == j.ExhaustedKey):
		return fmt.Sprintf("%s %s. The key %q has no attempts left.", j.Name, f.describe(now), j.ExhaustedKey)
	case j.ExhaustedKeys > 0:
		return fmt.Sprintf("%s has failed for the key %q, which has no attempts left.", j.Name, j.ExhaustedKey)
	case j.Failing && f != nil && j.Attempts > 0 && j.AttemptsUsed >= j.Attempts && j.Running == nil:
		return fmt.Sprintf("%s %s. It has no attempts left.", j.Name, f.describe(now))
	case j.Failing && f != nil:
		return fmt.Sprintf("%s %s.", j.Name, f.describe(now))
	}
	last := "has never succeeded"
	if r := j.Success; r != nil {
		last = fmt.Sprintf("last succeeded on %s %s", r.Host(), at(r.At.Add(r.Took), now))
	}
	return fmt.Sprintf("%s is overdue: it was due %s, and %s.", j.Name, at(j.Due, now), last)
}

// describe returns a text such as "failed on web2 at 03:00 UTC (exit code 2)".
func (f *Failure) describe(now time.Time) string {
	times, how := "", f.Error
	if f.Count > 1 {
		times = fmt.Sprintf(" %d times, last", f.Count)
	}
	if code := fmt.Sprintf("exit code %d", f.ExitCode); f.ExitCode > 0 && strings.HasSuffix(how, code) {
		how = code
	} else if f.ExitCode > 0 {
		how = code + ": " + how
	}
	end, known := f.End()
	if !known {
		return fmt.Sprintf("failed%s on %s, in a run that began %s (%s)", times, f.Host(), at(end, now), how)
	}
	return fmt.Sprintf("failed%s on %s %s (%s)", times, f.Host(), at(end, now), how)
}

// Warnings returns what an operator should know about a job, whatever its state is. Each text names
// the job. Times are in the zone of now.
func (j *Job) Warnings(now time.Time) (warnings []string) {
	if j.Warning != "" {
		warnings = append(warnings, j.Name+": "+j.Warning)
	}
	if p := j.Pause; p != nil && p.Overlong {
		warnings = append(warnings, fmt.Sprintf("%s has been paused for %s, %s. To resume it: conch jobs resume %s",
			j.Name, age.Format(now.Sub(p.Since)), p.Describe(now), words.LockForShell(j.Name)))
	}
	if r := j.Unchecked; r != nil {
		warnings = append(warnings, fmt.Sprintf("%s was run on %s %s by an earlier release of Conch, which ignores pauses and --attempts. Upgrade Conch there.",
			j.Name, r.Host(), at(r.At, now)))
	}
	return warnings
}

// Describe says who has paused a job, for how long and why, as in "by alice@web1 since 14:02 UTC, until
// 16:02 UTC: disk swap". Times are in the zone of now.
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

// moment writes a time as "03:00 UTC" if it is on the day of now, and otherwise as "Dec 26 at 03:00 UTC".
func moment(t, now time.Time) string {
	switch t = t.In(now.Location()); {
	case t.Year() != now.Year():
		return t.Format("Jan 2, 2006 at 15:04 MST")
	case t.YearDay() != now.YearDay():
		return t.Format("Jan 2 at 15:04 MST")
	}
	return t.Format("15:04 MST")
}

// at is moment with its preposition.
func at(t, now time.Time) string {
	text := moment(t, now)
	if strings.Contains(text, " at ") {
		return "on " + text
	}
	return "at " + text
}

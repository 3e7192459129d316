package view_test

import (
	"strings"
	"testing"
	"time"

	"github.com/conchlock/conch/view"
)

// A lock and its job agree on the next step. They repeat no unlock, and offer --now only for a silent owner.
func TestNextStepFollowsTheReservation(t *testing.T) {
	const unlock, wait, free = "conch unlock x --force --token 7 ", "conch why x", "conch unlock x --force --token 7 --reason 'its work has stopped' --now"
	now, run := time.Now(), &view.Run{By: "web1"}
	for name, c := range map[string]struct {
		token  uint64
		silent time.Duration
		ended  string
		want   string
	}{
		"live":             {7, time.Second, "", unlock},
		"silent":           {7, time.Minute, "", unlock},
		"step":             {9, time.Minute, "", unlock},
		"live and ended":   {7, 20 * time.Second, "by force", wait},
		"silent and ended": {7, time.Minute, "by force", free},
		"ended step":       {9, time.Minute, "by force", wait},
	} {
		r := &view.Reservation{Token: 7, Renewed: now.Add(-c.silent), Until: now.Add(time.Minute), Ended: c.ended}
		l := view.Lock{Name: "x", Holder: &view.Holder{Token: c.token, Ended: c.ended, Reservation: r}}
		steps := []view.Action{l.NextStep(now)}
		jobs := []view.Job{
			{State: view.JobHung, Running: run, Token: c.token},
			{State: view.JobOverdue, Overdue: true, Running: run, Token: c.token},
			{State: view.JobPaused, Pause: new(view.Pause), Running: run, Token: c.token},
		}
		if c.token == r.Token {
			jobs = append(jobs, view.Job{State: view.JobUnknown, Unknown: run, Token: c.token}, view.Job{State: view.JobOverdue})
		}
		for _, j := range jobs {
			j.Name, j.Reservation = "x", r
			steps = append(steps, j.Advice(now).Steps[0])
			if text := j.Explain(now); strings.Count(text, "conch unlock")+strings.Count(text, wait) != 1 {
				t.Errorf("%s: %s", name, text)
			}
			if stop := j.StopEverywhere(); c.ended != "" && stop.Command != "conch jobs pause x" {
				t.Errorf("%s: %+v", name, stop)
			}
		}
		for i, step := range steps {
			if !strings.HasPrefix(step.Command, c.want) || strings.Contains(step.Command, "--now") != (c.want == free) {
				t.Errorf("%s, view %d: got %+v, want %s", name, i, step, c.want)
			}
		}
	}
}

func TestHungProgramIsNotUnlocked(t *testing.T) {
	j := view.Job{Name: "x", State: view.JobHung, Token: 7, Running: &view.Run{By: "me@web1 (process 7, job.py)", Program: "job.py"}}
	if got := j.Explain(time.Now()); !strings.Contains(got, "end the job's process on web1") || strings.Contains(got, "--") {
		t.Error(got)
	}
}

package view_test

import (
	"strings"
	"testing"
	"time"

	"github.com/conchlock/conch/view"
)

// nightly returns a job whose run was due at 03:00, with an hour of grace.
func nightly() (j view.Job, scheduled time.Time) {
	scheduled = time.Date(2027, 1, 8, 3, 0, 0, 0, time.UTC)
	return view.Job{Name: "x", State: view.JobOK, Cron: true, Grace: time.Hour, Due: scheduled.Add(time.Hour)}, scheduled
}

func TestLateBy(t *testing.T) {
	for name, c := range map[string]struct {
		change      func(*view.Job)
		after, want time.Duration
	}{
		"before its time":    {after: -time.Minute},
		"about to begin":     {after: 9 * time.Second},
		"late":               {after: 10 * time.Second, want: 10 * time.Second},
		"running":            {change: func(j *view.Job) { j.State = view.JobRunning }, after: time.Minute},
		"overdue":            {change: func(j *view.Job) { j.State = view.JobOverdue }, after: 2 * time.Hour},
		"with a period":      {change: func(j *view.Job) { j.Cron = false }, after: time.Minute},
		"without a due time": {change: func(j *view.Job) { j.Due = time.Time{} }, after: time.Minute},
	} {
		j, scheduled := nightly()
		if c.change != nil {
			c.change(&j)
		}
		if got := j.LateBy(scheduled.Add(c.after)); got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}

// Whatever keeps a job from beginning, the advice ends no hold before the job is overdue.
func TestAdviceForALateJob(t *testing.T) {
	const lateness = "x is late: it was due at 03:00 UTC, and has not begun"
	_, scheduled := nightly()
	now := scheduled.Add(10 * time.Minute)
	reserved := func(renewed time.Time) *view.Reservation {
		return &view.Reservation{Token: 7, Label: "deploy", Renewed: renewed, Until: now.Add(time.Minute)}
	}

	for name, c := range map[string]struct {
		reservation *view.Reservation
		crontab     view.Crontab
		want        string
	}{
		"no reservation": {want: "conch why x"},
		"long lease":     {reservation: reserved(now), want: "by deploy"},
		"detached lock":  {reservation: reserved(scheduled), want: "by deploy"},
		"no runner":      {crontab: view.Crontab{Name: "shop", Idle: true}, want: "conch why shop/crontab"},
	} {
		j, _ := nightly()
		j.Reservation, j.Crontab = c.reservation, c.crontab
		text := j.Explain(now)
		if !strings.HasPrefix(text, lateness+". It counts as overdue at 04:00 UTC.") || !strings.Contains(text, c.want) || strings.Contains(text, "--force") {
			t.Errorf("%s: %s", name, text)
		}
		if headline, alert := j.Headline(now), j.Brief(now); headline != lateness || alert != "" {
			t.Errorf("%s: the headline is %q, and the alert %q", name, headline, alert)
		}
	}
}

// A job in trouble is no reason to end a deployment that holds its lock.
func TestAdviceSparesADeployment(t *testing.T) {
	now := time.Now()
	for _, j := range []view.Job{
		{State: view.JobOverdue, Overdue: true},
		{State: view.JobFailed, Failing: true, Failure: new(view.Failure)},
		{State: view.JobFailed, ExhaustedKeys: 1, ExhaustedKey: "k"},
		{State: view.JobFailed, Failing: true, Failure: new(view.Failure), Crontab: view.Crontab{Name: "shop"}},
	} {
		j.Name, j.Reservation = "x", &view.Reservation{Token: 7, Renewed: now, Until: now.Add(time.Hour)}
		if text := j.Explain(now); !strings.Contains(text, "The holder is alive") || strings.Contains(text+j.Brief(now), "conch unlock") {
			t.Errorf("with a live holder: %s", text)
		}

		j.Reservation.Renewed = now.Add(-time.Minute)
		if step := j.Advice(now).Steps[0]; !strings.HasPrefix(step.Command, "conch unlock") || !strings.Contains(step.To, "Only if its work has stopped") {
			t.Errorf("without renewals: %+v", step)
		}
	}
}

package show

import (
	"strings"
	"testing"
	"time"

	"github.com/conchlock/conch/view"
)

func TestLateJobIsNotShownAsOK(t *testing.T) {
	t.Parallel()
	list := shop()
	list.Jobs = list.Jobs[1:3]
	report := &list.Jobs[1]
	report.Cron, report.Grace, report.Due = true, time.Hour, list.At.Add(time.Hour)
	list.At = list.At.Add(18 * time.Second)

	var got strings.Builder
	if err := Jobs(&got, list, nil); err != nil {
		t.Fatal(err)
	}
	JobSummary(&got, list, nil)
	for _, want := range []string{"  late by 18s  ", "jobs: 1 late, 1 ok\n", "shop/report is late: it was due at 03:00 CET, and has not begun\n"} {
		if !strings.Contains(got.String(), want) {
			t.Errorf("want %q in:\n%s", want, &got)
		}
	}
	if r := RemarksOn(list, nil, nil, none); len(r.Alarms) > 0 {
		t.Errorf("the alarms are %q", r.Alarms)
	}
}

// The advice of a failed job leads to conch why. That has the way out if a deployment hangs, and does not
// send the reader back to itself.
func TestWhyOfAFailedJobBehindADeployment(t *testing.T) {
	t.Parallel()
	list := shop()
	list.Jobs = list.Jobs[:1]
	job := &list.Jobs[0]
	job.Reservation = &view.Reservation{Token: 7, Label: "deploy", Since: list.At.Add(-time.Hour), Renewed: list.At, Until: list.At.Add(5 * time.Minute)}
	holder := &view.Holder{Peer: "a", Token: 7, Since: job.Reservation.Since, Supervised: true, Reservation: job.Reservation}
	v := &view.View{At: list.At, Locks: []view.Lock{{Name: job.Name, Holder: holder}}}

	var got strings.Builder
	Why(&got, v, job.Name, nil, list.Jobs...)
	WhyJob(&got, list, nil, nil)
	text := got.String()
	if !strings.Contains(text, "If the holder is stuck") || strings.Count(text, "conch unlock") != 1 || strings.Contains(text, "conch why") {
		t.Errorf("conch why says:\n%s", text)
	}
}

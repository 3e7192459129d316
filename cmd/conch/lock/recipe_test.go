package lock

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/spf13/cobra"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/internal/sys/command"
	"github.com/conchlock/conch/internal/testkit/holdkind"
	"github.com/conchlock/conch/internal/testkit/longtest"
)

// The manual's job that must not miss a day runs once a day, and gives cron nothing to mail, across both
// changes of daylight saving time.
func TestHourlyStartsRunOnceADay(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	page, err := os.ReadFile("../../../docs/reference/schedules.md")
	recipe := regexp.MustCompile(`(?m)^0 \* \* \* \*  conch lock report (.*) -- `).FindSubmatch(page)
	if recipe == nil {
		t.Fatalf("the manual has no recipe: %v", err)
	}
	berlin, err := time.LoadLocation("Europe/Berlin")
	if err != nil {
		t.Fatal(err)
	}
	for _, change := range []time.Time{time.Date(2027, 3, 28, 3, 0, 0, 0, berlin), time.Date(2027, 10, 31, 3, 0, 0, 0, berlin)} {
		synctest.Test(t, func(t *testing.T) {
			installed, end := change.AddDate(0, 0, -1).Add(-2*time.Hour), change.AddDate(0, 0, 1).Add(2*time.Hour)
			<-time.After(time.Until(installed) - 10*time.Minute)
			c := holdkind.Lease.Cluster(t, 1)
			var runs []time.Time
			for hour := installed; hour.Before(end); hour = hour.Add(time.Hour) {
				c.Stop("a") // An idle hour of a running peer takes too much real time.
				<-time.After(time.Until(hour) - 10*time.Second)
				c.Restart("a")
				<-time.After(time.Until(hour))
				for _, zone := range []*time.Location{berlin, time.UTC} {
					if startSilently(t, c.Client("a"), strings.Fields(string(recipe[1])), zone) {
						runs = append(runs, hour)
					}
				}
				if list, err := c.Peer("a").Jobs(t.Context(), "report"); err != nil || list.Jobs[0].State.Alarming() || list.Jobs[0].Missed > 0 {
					t.Errorf("at %s: %+v, %v", hour, list.Jobs, err)
				}
			}
			if want := []time.Time{installed, change.AddDate(0, 0, -1), change, change.AddDate(0, 0, 1)}; !slices.EqualFunc(runs, want, time.Time.Equal) {
				t.Errorf("the job ran at %v, want %v", runs, want)
			}
		})
	}
}

// startSilently does what conch lock does around a command that succeeds, on a machine in the given zone. It
// demands no output and exit code 0, and reports whether the command was to run.
func startSilently(t *testing.T, from conch.Locks, flags []string, zone *time.Location) (ran bool) {
	t.Helper()
	defer from.Close()
	var o lockOptions
	var said strings.Builder
	cmd := new(cobra.Command)
	o.addJob(cmd)
	o.addRequest(cmd)
	cmd.Flags().Bool("keep-output", false, "") // No command runs here, so there is no output.
	cmd.SetOut(&said)
	cmd.SetErr(&said)
	cmd.SetContext(t.Context())
	name, err := o.check(cmd, "report", cmd.ParseFlags(flags))
	if err != nil {
		t.Fatal(err)
	}
	o.began = time.Now()
	o.once.run = append(o.once.run, conch.WithStart(o.began.In(zone)))
	hold, err := o.acquire(t.Context(), from, name)
	if ran = err == nil; ran {
		<-time.After(15 * time.Second)
		o.once.record(t.Context(), hold, command.Result{}, o.say)
		err = o.end(hold, command.Result{}, hold.Unlock())
	} else {
		err = o.without(t.Context(), from, name, err)
	}
	if err != nil && err != exit.With(exit.OK, nil) || said.Len() > 0 {
		t.Errorf("the start at %s ends with %v, and prints %q", o.began.In(zone), err, &said)
	}
	return ran
}

package lock

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/internal/sys/command"
	"github.com/conchlock/conch/internal/testkit/holdkind"
	"github.com/conchlock/conch/internal/testkit/longtest"
)

const hourlyLine = `(?m)^0 \* \* \* \*  conch lock report (.*) -- `

// recipeFlags returns the flags that the first group of a pattern matches in a file of the repository.
// They may be quoted as in a shell, or as in a list of YAML.
func recipeFlags(t *testing.T, file, pattern string) (flags []string) {
	t.Helper()
	text, err := os.ReadFile("../../../" + file)
	recipe := regexp.MustCompile(pattern).FindStringSubmatch(string(text))
	if recipe == nil {
		t.Fatalf("%s has no recipe: %v", file, err)
	}
	for _, word := range regexp.MustCompile(`'[^']*'|"[^"]*"|[^\s,]+`).FindAllString(recipe[1], -1) {
		flags = append(flags, strings.Trim(word, `'"`))
	}
	return flags
}

// failingAtFirst returns a command whose first runs fail, and counts its runs.
func failingAtFirst(failures int, runs *int) func() command.Result {
	return func() command.Result {
		*runs++
		if *runs <= failures {
			return command.Result{Code: 3}
		}
		return command.Result{}
	}
}

// After a failed run, the scheduled recipes run nothing on the other machines, and say what to do.
func TestRecipesDoNotRepeatAFailedRun(t *testing.T) {
	t.Parallel()
	for name, flags := range map[string][]string{
		"cron":       recipeFlags(t, "docs/schedulers.md", `(?m)^0 3 \* \* \*  conch lock report (.*) -- `),
		"systemd":    recipeFlags(t, "docs/schedulers.md", `ExecStart=\S+ lock report (.*) -- `),
		"Kubernetes": recipeFlags(t, "packaging/kubernetes-invitation/cronjob.yaml", `(?s)"nightly-report", (.*?) "--",`),
	} {
		synctest.Test(t, func(t *testing.T) {
			c, runs := holdkind.Lease.Cluster(t, 3), 0
			<-time.After(10 * time.Second)
			flags := append([]string{"report", "--grace", "25h"}, flags...) // The test does not wait for 03:00.
			start := func(peer string, more ...string) (int, string) {
				return playArgs(t.Context(), t, c.Client(peer), holdkind.Plain, slices.Concat(flags, more), failingAtFirst(1, &runs))
			}

			if code, text := start("a"); code != 3 {
				t.Errorf("%s: the first machine exits with %d: %s", name, code, text)
			}
			code, text := start("b")
			if code != exit.NotAcquired || runs != 1 || !strings.HasSuffix(text, howToRepeat) {
				t.Errorf("%s: the second machine exits with %d after %d runs: %s", name, code, runs, text)
			}
			if code, text := start("c", "--rerun"); code != 0 || runs != 2 {
				t.Errorf("%s: the rerun exits with %d after %d runs: %s", name, code, runs, text)
			}
		})
	}
}

// The job that must not miss a day is tried again by the same start, and by that of the next hour.
func TestHourlyStartsMakeUpForFailures(t *testing.T) {
	t.Parallel()
	args := append([]string{"report"}, recipeFlags(t, "docs/schedulers.md", hourlyLine)...)
	synctest.Test(t, func(t *testing.T) {
		longTTL := func(c *conch.Config) { c.TTL = time.Minute } // It makes idle hours cheap.
		c, runs := holdkind.Lease.Cluster(t, 1, longTTL), 0
		began := time.Now()
		for hour, want := range []struct{ code, runs int }{{3, 3}, {0, 5}} {
			<-time.After(time.Until(began.Add(time.Duration(hour) * time.Hour)))
			code, text := playArgs(t.Context(), t, c.Client("a"), holdkind.Plain, args, failingAtFirst(4, &runs))
			if code != want.code || runs != want.runs {
				t.Errorf("start %d exits with %d after %d runs, want %+v: %s", hour+1, code, runs, want, text)
			}
		}
	})
}

// The manual's job that must not miss a day runs once a day, and gives cron nothing to mail, across both
// changes of daylight saving time.
func TestHourlyStartsRunOnceADay(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	flags := recipeFlags(t, "docs/schedulers.md", hourlyLine)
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
					if startSilently(t, c.Client("a"), flags, zone) {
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
	var said strings.Builder
	p, err := parse(t.Context(), &said, "report", flags)
	if err != nil {
		t.Fatal(err)
	}
	began := time.Now().In(zone)
	p.request.job.options = append(p.request.job.options, conch.WithStart(began))

	c := p.contend(from)
	hold, err := c.acquire(t.Context())
	if ran = err == nil; ran {
		<-time.After(15 * time.Second)
		err = c.end(hold, command.Result{}, new(subprocess).finish(t.Context(), c, hold, command.Result{}))
	} else {
		err = c.without(t.Context(), err)
	}
	if err != nil && err != exit.With(exit.OK, nil) || said.Len() > 0 {
		t.Errorf("the start at %s ends with %v, and prints %q", began, err, &said)
	}
	return ran
}

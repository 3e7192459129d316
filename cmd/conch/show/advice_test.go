package show

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/conchlock/conch/internal/text/cronname"
	"github.com/conchlock/conch/view"
)

// none selects no job for details.
func none(string) bool { return false }

// shop returns the jobs of a crontab. Two have failed, and one has never run.
func shop() *view.Jobs {
	at := time.Date(2027, 1, 8, 2, 0, 0, 0, time.UTC)
	run := view.Run{By: "me@web2 (process 7, sh)", At: at}
	list := &view.Jobs{At: at, Jobs: []view.Job{
		{Name: "shop/backup", Failing: true, Failure: &view.Failure{Run: run, ExitCode: 1, Error: "exit code 1"}},
		{Name: "shop/mail", Success: &run},
		{Name: "shop/report"},
		{Name: "shop/sync", Failing: true, Failure: &view.Failure{Run: run, ExitCode: 3, Error: `the command said "FATAL: no such table"`}},
	}}
	for i := range list.Jobs {
		j := &list.Jobs[i]
		j.Schedule, j.State = "0 3 * * * in Europe/Berlin", view.StateOf(j)
		j.Crontab = view.Crontab{Name: "shop", File: "/etc/tab", Dir: "/srv", Line: i + 1, Active: "web2"}
	}
	return list
}

func TestOneLineForEachProblem(t *testing.T) {
	t.Parallel()
	const want = `
The crontab shop (/etc/tab) is active on web2.
jobs: 2 failed, 2 ok (1 with no run yet)
shop/backup failed on web2 at 03:00 CET: exit code 1
shop/sync failed on web2 at 03:00 CET: "FATAL: no such table"
To see what to do: conch jobs NAME
`
	var got strings.Builder
	JobSummary(&got, shop(), nil)
	if got.String() != want {
		t.Errorf("got %s", &got)
	}
}

func TestRemediesOfOneJob(t *testing.T) {
	t.Parallel()
	want := []string{`shop/backup failed on web2 at 03:00 CET (exit code 1).
  Look for its full output on web2, in the line's own log or else in that of conch cron.
  To run it again, as that crontab's user:
    cd /srv && conch cron shop /etc/tab --rerun shop/backup`,
		`shop/sync failed on web2 at 03:00 CET: "FATAL: no such table"`,
	}
	r := RemarksOn(shop(), nil, nil, func(job string) bool { return job == "shop/backup" })
	if !slices.Equal(r.Alarms, want) || r.Pointer != "To see what to do: conch jobs shop/sync" {
		t.Errorf("got %+v", r)
	}
}

func TestRunsAreInTheZoneOfTheCrontab(t *testing.T) {
	t.Parallel()
	list := shop()
	var table strings.Builder
	err := History(&table, &view.History{At: list.At, Job: &list.Jobs[1], Runs: []view.Entry{{Run: *list.Jobs[1].Success}}}, nil, nil)
	if err != nil || !strings.Contains(table.String(), "2027-01-08 03:00:00 CET") {
		t.Errorf("%v\n%s", err, &table)
	}
}

// A narrow terminal breaks sentences and the rows of tables, but no command.
func TestCommandsAreNotBroken(t *testing.T) {
	t.Parallel()
	const command = CommandIndent + "conch cron shop /etc/tab --rerun shop/backup\n"
	var got strings.Builder
	_, err := (&fitted{out: &got, width: 20}).Write([]byte("  To run it again, as its user:\n" + command + "      one row of a table\n"))
	if want := "  To run it again,\n  as its user:\n" + command + "      one row of a\n      table\n"; err != nil || got.String() != want {
		t.Errorf("%v\n%s", err, &got)
	}
}

// The label of the active runner is older than its file.
func TestVersionsOfRunners(t *testing.T) {
	t.Parallel()
	now := time.Now()
	note := string(cronname.Note{Minute: now.Add(-3 * time.Minute), Version: "new"}.Encode())
	holder := &view.Holder{Peer: "a", Since: now, Label: cronname.Runner{Who: "me@web1", Version: "old"}.Label(), Note: note}
	standby := view.Waiter{Peer: "b", Label: cronname.Runner{Who: "me@web2", Version: "other"}.Label()}

	for want, l := range map[string]view.Lock{
		"held by me@web1 with version new for ": {Holder: holder},
		"me@web2 with version other\n":          {Holder: holder, Waiters: []view.Waiter{standby}},
		"version new, last used 3m ago\n":       {},
	} {
		l.Name, l.Note = "shop/crontab", note
		v := &view.View{At: now, Locks: []view.Lock{l}}
		var got strings.Builder
		Why(&got, v, l.Name, nil)
		Locks(&got, v)
		text := got.String()
		if !strings.Contains(text, want) || strings.Contains(text, "version old") || strings.Contains(text, "queued") || strings.Contains(text, "{") {
			t.Errorf("want %q in:\n%s", want, text)
		}
	}
}

func TestConsoleAdvisesNoForce(t *testing.T) {
	t.Parallel()
	now := time.Now()
	holder := &view.Holder{Peer: "a", Token: 1, Since: now, Deadline: now.Add(time.Second)}
	v := &view.View{At: now, Locks: []view.Lock{{Name: "report", Holder: holder, Waiters: []view.Waiter{{Peer: "c", Since: now}}}}}

	var command, advice, console strings.Builder
	Why(&command, v, "report", nil)
	NextStep(&advice, v.Locks[0], nil, nil, now)
	WhyInConsole(&console, v, "report")

	before, after, advised := strings.Cut(command.String(), advice.String())
	if !advised || !strings.Contains(advice.String(), "--force") || console.String() != before+after {
		t.Errorf("the command says\n%sand the console\n%s", &command, &console)
	}
}

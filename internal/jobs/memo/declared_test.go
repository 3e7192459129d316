package memo_test

import (
	"bytes"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/conchlock/conch/internal/jobs/memo"
	"github.com/conchlock/conch/view"
)

// withLine returns a job that a crontab has declared at a time, and that has never run.
func withLine(t *testing.T, expression string, at time.Time) *lock {
	l := newLock(t)
	l.SetSchedule(memo.Start{Run: memo.Run{At: at}, Schedule: new(l.cron(expression, "")), Started: at, Grace: time.Hour})
	l.SetCrontab(view.Crontab{Name: "shop", File: "/etc/a\tb", Line: 4, Dir: "/srv", Since: at})
	return l
}

func TestStoredFieldsOfCron(t *testing.T) {
	read := func(name string) *lock {
		l := newLock(t)
		stored, err := os.ReadFile("testdata/" + name)
		l.must(err)
		l.Memo, err = memo.Decode(stored)
		l.must(err)
		if encoded, err := l.Encode(); err != nil || !bytes.Equal(encoded, stored) {
			t.Errorf("%s is written back as %x, %v", name, encoded, err)
		}
		return l
	}
	l := read("declared-0.10.binpb") // Its schedule was changed from 03:00 to 01:00 at 10:00.
	l.expect(hours(11), "overdue false, due Sat 02:00, next Sat 01:00, missed 0")
	want := view.Crontab{Name: "shop", File: `/etc/a\011b`, Line: 4, Dir: "/srv", Since: friday()}
	if j := l.job(hours(11)); j.Crontab != want || j.Success.Starter != view.StartedByCommand || j.Failure.Starter != view.StartedByProgram || !l.Reservation.Supervised {
		t.Errorf("got %+v, %+v", j, l.Reservation)
	}
	read("retired-0.10.binpb").explain(hours(99), view.JobRetired, "x is retired: its line left the crontab shop on Jan 8 at 00:00 UTC.")
}

func TestLongPathsInAdvice(t *testing.T) {
	long, endless := strings.Repeat("/dir", 80), strings.Repeat("/dir", 1000)
	for _, c := range [][3]string{
		{"/srv", long + "/tab", "cd /srv && conch cron shop " + long + "/tab"},
		{long, long + "/etc/tab", "cd " + long + " && conch cron shop ./etc/tab"},
		{"/srv", endless + "/tab", "cd /srv && conch cron shop FILE"},
		{endless, "/tab", "cd DIR && conch cron shop /tab"},
	} {
		l := newLock(t)
		l.SetCrontab(view.Crontab{Name: "shop", Dir: c[0], File: c[1]})
		if j := l.job(friday()); j.RerunLine("").Command != c[2]+" --rerun /x" || !strings.HasSuffix(j.Crontab.File, "/tab") {
			t.Errorf("got %s, want %s", j.RerunLine("").Command, c[2])
		}
	}
	l := withLine(t, "@daily", friday())
	l.Message().Crontab.Dir = "/a\x1b[2J"
	if j := l.job(friday()); j.Crontab.Dir != ".../a [2J" {
		t.Errorf("a client's raw path is shown as %q", j.Crontab.Dir)
	}
}

func TestRestoreOfALine(t *testing.T) {
	saved := withLine(t, "0 3 * * *", friday())
	saved.try(following(saved.cron("0 3 * * *", "")), hours(3), 2)
	for want, l := range map[string]*lock{"0 3 * * * in UTC": newLock(t), "0 9 * * * in UTC": withLine(t, "0 9 * * *", hours(5))} {
		own := l.job(hours(6)).Crontab
		if own.Name == "" {
			own = saved.job(hours(6)).Crontab
		}
		l.Restore(saved.Memo)
		if j := l.job(hours(6)); j.State != view.JobFailed || j.Schedule != want || j.Crontab != own {
			t.Errorf("want a failed job with %s: %+v", want, j)
		}
		if changed, _ := l.Restore(saved.Memo); changed {
			t.Error("a second restore changes the record")
		}
	}
}

func TestAgeOfALine(t *testing.T) {
	fresh, old := withLine(t, "@yearly", hours(100)), withLine(t, "@yearly", hours(100))
	old.try(once("by hand", 0), friday(), 0)
	for _, l := range []*lock{fresh, old} {
		if l.Idle(hours(123), day) || !l.Idle(hours(125), day) {
			t.Errorf("the age does not count from the declaration: %v", l.Message())
		}
		if l.ForgetJob(hours(125)); l.size() != 0 {
			t.Errorf("a pruned job leaves %v", l.Message())
		}
	}
}

// The line is added at 01:00 and never runs. Its job has only a run that belongs to no cron schedule.
func TestLineIsOverdueWhateverRanBefore(t *testing.T) {
	for name, before := range map[string]memo.Start{
		"a key":            once("by hand", 0),
		"a shorter period": following(newLock(t).every("1h", "")),
		"a longer period":  following(newLock(t).every("168h", "")),
	} {
		t.Run(name, func(t *testing.T) {
			l := newLock(t)
			l.try(before, friday(), 0)
			l.Declare(view.Crontab{Name: "shop", Since: hours(1)}, l.cron("0 9 * * *", ""), time.Hour, hours(1))
			l.expect(hours(8), "overdue false, due Fri 10:00, next Fri 09:00, missed 0")
			l.expect(hours(11), "overdue true, due Fri 10:00, next Sat 09:00, missed 1 until Fri 09:00")
		})
	}
}

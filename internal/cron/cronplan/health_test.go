package cronplan

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/conchlock/conch/internal/jobs/memo"
	"github.com/conchlock/conch/internal/text/cronname"
	"github.com/conchlock/conch/view"
)

// queue returns a crontab's lock with the standbys app@b, app@c and so on, whose files have the given versions.
func queue(versions ...string) view.Lock {
	lock := view.Lock{Waiters: []view.Waiter{{Label: "no runner"}}}
	for i, v := range versions {
		lock.Waiters = append(lock.Waiters, view.Waiter{Label: cronname.Runner{Who: fmt.Sprintf("app@%c", 'b'+i), Version: v}.Label()})
	}
	return lock
}

func TestDifferentFilesBecomeAProblem(t *testing.T) {
	var h Health
	v := Version{File: fileOf(t, "@daily a")}
	for _, c := range []struct {
		minute       int
		version      string
		warns, fails bool
	}{{0, "other", true, false}, {5, v.Version, false, false}, {6, "other", true, false}, {15, "other", true, false}, {16, "other", false, true}} {
		r := h.Check(Inspection{Version: v, Lock: queue(c.version)}, at(0, c.minute))
		if (r.Warning != "") != c.warns || (r.Problem != nil) != c.fails {
			t.Errorf("minute %d: %+v", c.minute, r)
		}
	}
	v.Refused = errCutOff
	if r := h.Check(Inspection{Version: v}, at(1, 0)); !strings.Contains(fmt.Sprint(r.Problem), errCutOff.Error()) {
		t.Errorf("the alarm does not name the newline: %v", r.Problem)
	}
}

func TestAlarmNamesTheMachineThatDiffers(t *testing.T) {
	v := Version{File: fileOf(t, "@daily a")}
	for want, lock := range map[string]view.Lock{
		"app@a is active, but no standby has its file: make the files equal, or hand over with conch ask shop/crontab": queue("new", "new"),
		"the file of app@c differs, and is not in use: make the files equal":                                           queue(v.Version, "old"),
	} {
		var h Health
		seen := Inspection{Who: "app@a", Version: v, Lock: lock}
		h.Check(seen, at(0, 0))
		if r := h.Check(seen, at(0, 10)); !strings.HasSuffix(fmt.Sprint(r.Problem), want) {
			t.Errorf("the alarm is %q, want %q", r.Problem, want)
		}
	}
}

func TestAlarmForABadFileHasMachineAndCommand(t *testing.T) {
	const active = "ubuntu@ip-172-31-22-104.ec2.internal"
	const command = "un there: conch cron --check shop FILE"
	good := Version{File: fileOf(t, "@daily a")}
	bad := Version{File: good.File, Refused: errors.New("a bad line")}
	for machine, seen := range map[string]Inspection{active: {Version: bad}, "app@b": {Version: good, Lock: queue("")}} {
		seen.Who = active
		text := fmt.Sprint(new(Health).Check(seen, at(0, 0)).Problem)
		if !strings.Contains(text, ": "+machine+" ") || !strings.HasSuffix(text, command) {
			t.Errorf("the alarm for the file of %s is %q", machine, text)
		}
	}
}

// Without --check, the command would start a runner.
func TestCutAlarmNeverNamesTheCrontabWithoutCheck(t *testing.T) {
	bad := Version{File: fileOf(t, "@daily a"), Refused: errors.New("a bad line")}
	for size := range memo.MaxError {
		seen := Inspection{Version: bad, Who: strings.Repeat("m", size)}
		text := fmt.Sprint(new(Health).Check(seen, at(0, 0)).Problem)
		if strings.Contains(text, " shop") && !strings.Contains(text, "--check") {
			t.Fatalf("with a machine's name of %d bytes, the alarm is %q", size, text)
		}
	}
}

func TestEachNewProblemChangesTheAlarmOnce(t *testing.T) {
	var h Health
	var id string
	f := fileOf(t, "# conch: x --overlap", "* * * * * a")
	for _, c := range []struct {
		minute   int
		problems string
		isNew    bool
		want     string
	}{
		{0, "line", true, "shop/x: exit code 0"},
		{1, "line", false, "shop/x: exit code 1"},
		{2, "line file", true, "--check shop FILE. Also: shop/x fails"},
		{3, "file", false, "--check shop FILE"},
		{4, "line file", false, "--check shop FILE. Also: shop/x fails"},
		{5, "line", false, "shop/x: exit code 5"},
		{6, "line file", true, "--check shop FILE. Also: shop/x fails"},
		{7, "line file standby", true, "--check shop FILE. Also: the file cannot be used, shop/x fails"},
		{8, "standby unseen", true, "no majority. Also: app@b cannot use its file"},
		{9, "standby", false, "--check shop FILE"},
		{70, "standby", false, "--check shop FILE"},
		{71, "standby line", true, "exit code 71. Also: app@b cannot use its file"},
	} {
		seen := Inspection{Version: Version{File: f}}
		h.Report("shop/x", nil)
		for p := range strings.FieldsSeq(c.problems) {
			switch p {
			case "line":
				h.Report("shop/x", fmt.Errorf("exit code %d", c.minute))
			case "file":
				seen.Version.Refused = errors.New("a bad line")
			case "standby":
				seen.Lock = queue("")
			case "unseen":
				seen.Lock, seen.Unseen = view.Lock{}, errors.New("no majority")
			}
		}
		text := fmt.Sprint(h.Check(seen, at(0, c.minute)).Problem)
		isNew := cronname.AlarmID(text) != id
		if isNew != c.isNew || !strings.HasSuffix(text, c.want) {
			t.Errorf("minute %d: %q follows the alarm %q", c.minute, text, id)
		}
		id = cronname.AlarmID(text)
	}
}

func TestManyProblemsFitIntoTheRecord(t *testing.T) {
	var h Health
	var lines []string
	for i := range 12 {
		lines = append(lines, fmt.Sprint("# conch: job", i), "@daily a")
		h.Report(fmt.Sprint("shop/job", i), errors.New(strings.Repeat("ä", 100)))
	}
	r := h.Check(Inspection{Version: Version{File: fileOf(t, lines...)}}, at(0, 0))
	if text := r.Problem.Error(); len(text) > memo.MaxError || !strings.HasSuffix(text, "ä..., and 11 more") {
		t.Errorf("the alarm has %d bytes: %s", len(text), text)
	}
	if got := strings.Count(r.Details, "\n"); got != 12 {
		t.Errorf("the details have %d lines", got)
	}
}

func TestBackgroundProcessesBlockOnlyAfterTheNextTime(t *testing.T) {
	j := fileOf(t, "0 * * * * watchdog").Jobs[0]
	for minute, want := range map[int]bool{59: false, 61: false, 62: true, 600: true} {
		if got := IsBlocked(j, time.Duration(minute)*time.Minute, at(0, minute)); got != want {
			t.Errorf("after %d minutes, IsBlocked returns %t", minute, got)
		}
	}
}

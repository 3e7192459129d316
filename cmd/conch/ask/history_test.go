package ask

import (
	"errors"
	"regexp"
	"testing"

	"github.com/conchlock/conch/cmd/conch/conchtest"
	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/internal/peer/holdlog"
	"github.com/conchlock/conch/internal/sys/statedir"
	"github.com/conchlock/conch/internal/text/leadend"
	"github.com/conchlock/conch/view"
)

func TestHistoryRefusesWrongTimes(t *testing.T) {
	for line, want := range map[string]string{
		"history --at yesterday":            "write it as 03:00",
		"history --at 2999-01-01T03:00":     "in the future",
		"history --at 03:00 --since 1h":     "use only one",
		"history --at 03:00 --until 04:00":  "use only one",
		"history --until noon":              `--until "noon" is no time`,
		"history --since 0":                 "longer than 0",
		"history --since 03:00 shop/outbox": "--since",
	} {
		conchtest.Refuses(t, program(), line, exit.Misused, want)
	}
}

func TestSinceCountsBackFromUntil(t *testing.T) {
	_, addr := conchtest.Alone(t)
	_, out, _ := runConch(t, "history", "--addr", addr, "--until", "2020-01-01 15:00", "--since", "2h")
	if want := `^No hold is recorded from 2020-01-01 13:00:00 \S+ to 2020-01-01 15:00:59 `; !regexp.MustCompile(want).MatchString(out) {
		t.Errorf("got\n%s", out)
	}
}

func TestHistoryOfEmptyTimeNamesItsGap(t *testing.T) {
	_, addr := conchtest.Alone(t)
	code, out, _ := runConch(t, "history", "--addr", addr, "--at", "2020-01-01 03:00")
	want := `^No hold is recorded at 2020-01-01 03:00:00 \S+\.\nMISSING: holds through a before .*: its history begins then\nNot recorded: .*\n$`
	if code != exit.OK || !regexp.MustCompile(want).MatchString(out) {
		t.Errorf("exit code %d with\n%s", code, out)
	}
}

func TestLeaveDeletesTheHistoryOfAStoppedPeer(t *testing.T) {
	dir := holdlog.Dir(t.TempDir())
	if err := errors.Join(dir.Append(statedir.KeysFile, []byte("damaged")), dir.Append(holdlog.File, []byte("customer/ann"))); err != nil {
		t.Fatal(err)
	}
	code, _, errs := runConch(t, "leave", "--yes", "--dir", string(dir))
	if left, _ := dir.Read(holdlog.File); code != exit.OK || len(left) > 0 {
		t.Errorf("exit code %d, and the history has %q: %s", code, left, errs)
	}
}

func TestFailedSelectsBadEnds(t *testing.T) {
	for _, c := range []struct {
		outcome view.Outcome
		reason  string
		want    bool
	}{
		{view.OutcomeLost, "its program died", true},
		{view.OutcomeForced, "", true},
		{view.OutcomeUnknown, "", true},
		{view.OutcomeHeld, "", false},
		{view.OutcomeHeld, "by ann: it hangs", true},
		{view.OutcomeReleased, "", false},
		{view.OutcomeReleased, "it was told to stop", false},
		{view.OutcomeReleased, leadend.Exited + "0", false},
		{view.OutcomeReleased, leadend.Exited + "3", true},
		{view.OutcomeReleased, leadend.FunctionFailed, true},
	} {
		if h := (view.Hold{Outcome: c.outcome, Reason: c.reason}); hasFailed(&h) != c.want {
			t.Errorf("%s: hasFailed is %t", h.Explain(), !c.want)
		}
	}
}

package ask

import (
	"encoding/json"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/conchlock/conch/cmd/conch/conchtest"
	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/internal/testkit/longtest"
	"github.com/conchlock/conch/view"
)

// pastHolds returns the output of conch history --json.
func pastHolds(t *testing.T, addr, lock string) (past view.Holds) {
	t.Helper()
	_, out, errs := runConch(t, "history", lock, "--json", "--addr", addr)
	if err := json.NewDecoder(strings.NewReader(out)).Decode(&past); err != nil {
		t.Fatalf("%v: %s", err, errs)
	}
	return past
}

func TestHistoryTellsWhyACommandEnded(t *testing.T) {
	longtest.Skip(t)
	_, addr := conchtest.Alone(t)
	ends := map[string][]string{
		"released": {"lock", "done", "--", "true"},
		"released: the command exited with code 3":             {"lead", "crashes", "--", "sh", "-c", "exit 3"},
		"released: the command ran for longer than --max-time": {"lock", "slow", "--max-time", "1s", "--", "sleep", "100"},
		"released: the command failed its health checks": {
			"lead", "hangs", "--health-cmd", "false", "--health-interval", "1s", "--health-start-period", "1s", "--", "sleep", "100",
		},
	}
	for _, args := range ends {
		conchtest.Start(t, addr, args...)
	}
	killed, _ := conchtest.Holding(t, addr, "--ttl", "1s")
	killed.Kill()
	ends["lost: its program died"] = []string{"lock", "x"}

	for want, args := range ends {
		var holds []view.Hold
		conchtest.Wait(t, "the end of "+args[1], func() bool {
			holds = pastHolds(t, addr, args[1]).Holds
			return len(holds) > 0 && holds[0].Outcome != view.OutcomeHeld
		})
		if got := holds[0].Explain(); got != want {
			t.Errorf("%s: got %q, want %q", args[1], got, want)
		}
	}

	_, out, _ := runConch(t, "history", "--addr", addr)
	row := regexp.MustCompile(`(?m)^done +\d\d-\d\d [\d:.]+ +[\d:. -]+ lock +\d+ +a +.* released$`)
	if !row.MatchString(out) || strings.Contains(out, "lead-failures") {
		t.Errorf("conch history prints\n%s", out)
	}
}

func TestHistoryAnswersAnOperator(t *testing.T) {
	t.Parallel()
	_, addr := conchtest.Alone(t)
	conchtest.Start(t, addr, "lock", "orders/1", "--", "true").Exits(0)
	conchtest.Start(t, addr, "lock", "orders/10", "--", "false").Exits(1)
	conchtest.Start(t, addr, "lock", "ordersx", "--", "true").Exits(0)
	var holds []view.Hold
	conchtest.Wait(t, "the end of the last hold", func() bool {
		holds = pastHolds(t, addr, "*").Holds
		return len(holds) == 3 && holds[2].Outcome == view.OutcomeReleased
	})
	before, last := holds[0].Start.Add(-time.Second).Format(time.RFC3339), holds[2].Start.Format(time.RFC3339)

	for question, want := range map[string]struct{ locks, text string }{
		"orders/":                   {locks: "orders/1 orders/10"},
		"orders/*":                  {locks: "orders/1 orders/10"},
		"orders*":                   {locks: "orders/1 orders/10 ordersx"},
		"orders/1":                  {locks: "orders/1"},
		"orders":                    {text: "ask for 'orders*'"},
		"orders/ --failed":          {locks: "orders/10", text: jobsNote},
		"ordersx --failed":          {text: "No recorded hold matches --failed."},
		"stock/ --failed":           {text: jobsNote},
		"orders* --until " + last:   {locks: "orders/1 orders/10 ordersx"},
		"orders* --until " + before: {text: "No hold is recorded from "},
	} {
		code, out, errs := runConch(t, append(strings.Fields("history "+question), "--addr", addr)...)
		locks := strings.Join(regexp.MustCompile(`(?m)^orders\S*`).FindAllString(out, -1), " ")
		if code != exit.OK || locks != want.locks || !strings.Contains(out, want.text) {
			t.Errorf("conch history %s exits with %d, and prints\n%s%s", question, code, out, errs)
		}
	}
}

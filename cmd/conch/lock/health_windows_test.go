package lock

import (
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/conchlock/conch/cmd/conch/conchtest"
	"github.com/conchlock/conch/internal/sys/command"
	"github.com/conchlock/conch/internal/testkit/child"
	"github.com/conchlock/conch/internal/testkit/longtest"
)

// roleLine returns a line with which cmd.exe runs a role.
func roleLine(words string) string { return `"` + os.Args[0] + `" role ` + words }

// checkedLeader starts a leader whose command prints its process ID, and ends with its input.
func checkedLeader(t *testing.T, check string, flags ...string) *child.Process {
	t.Helper()
	longtest.Skip(t)
	t.Parallel()
	_, addr := conchtest.Alone(t)
	return child.Start(t, child.Self(slices.Concat([]string{"lead", "x", "--addr", addr, "--health-cmd", check}, flags, []string{"--"}, role("wait"))...))
}

func TestHealthEndsDeadlockedLeader(t *testing.T) {
	p := checkedLeader(t, roleLine("stay"), "--health-interval", "1s", "--health-start-period", "0s")
	first := open(t, p.Line())
	p.Await("3 health checks in a row have failed")
	if p.Line(); !first.ended() {
		t.Error("the service runs beside the next leader")
	}
}

func TestHealthCheckEndsWithLead(t *testing.T) {
	t.Parallel()
	for _, victim := range []string{"command", "runner"} {
		t.Run(victim, func(t *testing.T) {
			p := checkedLeader(t, roleLine("stay 1>&2"), "--health-interval", "8s")
			p.ErrLine() // This machine leads.
			check := open(t, strings.TrimSpace(p.ErrLine()))
			if victim == "runner" {
				p.Kill()
			} else {
				_ = p.In.Close()
				p.Await("candidate again")
			}
			conchtest.Wait(t, "the end of the check", check.ended)
		})
	}
}

func TestHealthCheckResults(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	checker, err := command.StartChecker([]string{checkerCommand}, "CODE=7")
	if err != nil {
		t.Fatal(err)
	}
	defer checker.Close()
	for line, want := range map[string]command.CheckResult{
		roleLine("wait"):                      {},
		roleLine("start " + roleLine("stay")): {},
		roleLine("exit 1"):                    {Code: 1},
		"exit %CODE%":                         {Code: 7},
		"no-such-curl localhost":              {Unknown: "no-such-curl was not found"},
		`"C:\no such\curl.exe" localhost`:     {Unknown: `"C:\no such\curl.exe" was not found`},
	} {
		if got, err := checker.Run(t.Context(), command.Check{Line: line, Timeout: time.Minute}); got != want || err != nil {
			t.Errorf("%s: got %+v and %v, want %+v", line, got, err, want)
		}
	}
}

//go:build unix

package lock

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/conchlock/conch/cmd/conch/conchtest"
	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/internal/testkit/child"
	"github.com/conchlock/conch/internal/testkit/holdkind"
	"github.com/conchlock/conch/internal/testkit/longtest"
)

// A command succeeds once for each key, and conch why says who has done it. One that fails
// leaves the rest to the next, if it has an attempt left.
func TestLockOnce(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	conchtest.EachKind(t, func(t *testing.T, at conchtest.Peer) {
		log := filepath.Join(t.TempDir(), "log")
		const label, program = "--label=the job", "--program=job"
		for _, tt := range []struct {
			flags, command string
			code           int
		}{
			{"--once 17", "exit 3", 3},
			{"--once 17", "true", 0},
			{"--once 17", "true", 0},
			{"--once 17 --code-done 9", "true", 9},
			{"--once 18", "true", 0},
			{"--every 366d", "true", 0},
			{"--every 366d --code-done 9", "true", 9},
		} {
			args := append([]string{"x", label, program, "--attempts=2", "--shell"}, strings.Fields(tt.flags)...)
			r := at.Lock(append(args, "--", "echo '"+tt.flags+"' >>"+log+"; "+tt.command)...)
			if code := r.Wait(); code != tt.code || r.Out.Len()+r.Err.Len() > 0 {
				t.Errorf("conch lock %s: exit %d, want %d; %q, %q", tt.flags, code, tt.code, r.Out.String(), r.Err.String())
			}
		}
		text, err := os.ReadFile(log)
		if err != nil {
			t.Fatal(err)
		}
		if want := "--once 17\n--once 17\n--once 18\n--every 366d\n"; string(text) != want {
			t.Errorf("these ran:\n%s", text)
		}
		at.Release("x")
		code, stdout, stderr := runConch(t, "why", "x", "--addr", at.Addr)
		if lines := strings.Split(stdout, "\n"); code != exit.OK || len(lines) < 5 || !strings.Contains(lines[2], "Z/8784h ") ||
			!strings.HasPrefix(lines[3], "  18 ") || !strings.HasPrefix(lines[4], "  17 ") || !strings.HasSuffix(lines[4], "by the job") {
			t.Errorf("conch why: exit %d, %s%s", code, stdout, stderr)
		}
	})
}

// A command that tidies up and exits with 0 when it is told to stop has not done its work.
func TestLockOnceToldToStop(t *testing.T) {
	t.Parallel()
	conchtest.EachKind(t, func(t *testing.T, at conchtest.Peer) {
		for name, sig := range map[string]syscall.Signal{"TERM": syscall.SIGTERM, "HUP": syscall.SIGHUP, "INT": syscall.SIGINT, "USR1": 0} {
			onAsk := "--on-ask=USR1"
			if at.Kind == holdkind.Lease { // Its holder cannot be asked.
				if onAsk = "--exclusive"; sig == 0 {
					continue
				}
			}
			began := filepath.Join(t.TempDir(), "began")
			r := at.Lock("x", "--once", name, onAsk, "--", "sh", "-c", `trap "exit 0" $CONCH_KEY; : >"$0"; while :; do sleep 0.05; done`, began)
			conchtest.Wait(t, "the command", func() bool { _, err := os.Stat(began); return err == nil })
			if sig == 0 {
				runConch(t, "ask", "x", "--addr", at.Addr)
			} else if err := r.Process.Signal(sig); err != nil {
				t.Fatal(err)
			}
			if code := r.Wait(); code != 0 || !strings.Contains(r.Err.String(), "does not count as done") {
				t.Errorf("%s: exit %d, %s", name, code, r.Err.String())
			}
			if r = at.Lock("x", "--once", name, "--attempts", "2", "--", "echo", "ran"); r.Wait() != 0 || r.Out.String() != "ran\n" || r.Err.Len() > 0 {
				t.Errorf("after %s: %q, %q", name, r.Out.String(), r.Err.String())
			}
		}
	})
}

func TestLockOnceWarns(t *testing.T) {
	t.Parallel()
	conchtest.EachKind(t, func(t *testing.T, at conchtest.Peer) {
		for _, c := range []struct{ line, out, warning string }{
			{"x --once k -- echo backup", "backup", ""},
			{"x --once k -- echo backup", "", ""},
			{"x --once k -- echo vacuum", "", `another program, "echo #`},
			{"x --once k --program echo -- true", "", `"echo" is not run`},
			{"y --every month --zone Asia/Tokyo -- printenv CONCH_KEY", "-01T00:00/month/Asia/Tokyo", ""},
			{"y --every 366d -- printenv CONCH_KEY", "Z/8784h", "from every month in Asia/Tokyo to every 8784h"},
		} {
			r := at.Lock(strings.Fields(c.line)...)
			has := func(text, want string) bool { return strings.Contains(text, want) && (text == "") == (want == "") }
			if r.Wait() != 0 || !has(r.Out.String(), c.out) || !has(r.Err.String(), c.warning) {
				t.Errorf("conch lock %s: %v, %q, %q", c.line, r.ProcessState, r.Out.String(), r.Err.String())
			}
		}
	})
}

func TestLockOnceBadInput(t *testing.T) {
	t.Parallel()
	for line, want := range map[string]string{
		"x --once -- true": "--once has taken -- as its value",
		"x --once " + strings.Repeat("k", 9999) + " -- true": "has 9999 bytes, at most 128 are allowed; use a hash of it",
		"x --once \x01 -- true":                              "cannot be printed",
		"x --every -- true":                                  "--every has taken -- as its value",
		"x --every 0 -- true":                                "a period of 0s is too short",
		"x --every -1h -- true":                              "a period of -1h is too short",
		"x --every 367d -- true":                             "a period of 8808h is too long",
		"x --every 99999999999d -- true":                     "a duration such as",
		"x --every 1d --at 24:00 -- true":                    "write a time of day, such as 03:00",
		"x --at 03:00 -- true":                               "--every is missing",
		"x --every 1d --once 17 -- true":                     "use only one",
		"x --once 17 --code-done 256 -- true":                "an exit code must be from 0 to 255",
		"x --once --try -- true":                             "--once has taken --try",
		"x --once -n -- true":                                "--once has taken -n",
		"x --once 1 --program --try -- true":                 "--program has taken --try",
		"x --once 1 --program= -- true":                      "--program needs a name",
		"x --every daily -- true":                            "write day, week, month, or a duration",
		"x --every day --zone Berlin -- true":                `the zone "Berlin" is not known`,
		"x --every day --zone= -- true":                      "--zone is empty",
		"x --every 24h --zone Berlin -- true":                `the zone "Berlin" is not known`,
		"x --every @daily -- true":                           "give a cron expression to --schedule",
		"x --schedule -- true":                               "--schedule has taken -- as its value",
		"x --schedule= -- true":                              "the schedule is empty",
		"x --schedule 0 3 1 1 1 -- true":                     "put the whole expression in quotes",
		"x --schedule @reboot -- true":                       "@reboot names no time",
		"x --schedule @daily --every day -- true":            "use only one",
		"x --schedule @daily --zone Berlin -- true":          `the zone "Berlin" is not known`,
		"x --schedule @daily --grace -1s -- true":            "--grace -1s is out of range",
		"x --every day --grace 1h -- true":                   "--schedule is missing",
		"x --once k --attempts 0 -- true":                    "--attempts 0: use 1 to 1000",
		"x --attempts 1 -- true":                             "--once is missing",
		"x --once k --force -- true":                         "--rerun is missing",
		"x --max-time -1s -- true":                           "cannot be negative",
		"x --zone Europe/Berlin -- true":                     "--every is missing",
	} {
		conchtest.Refuses(t, program(), "lock "+line, exit.Misused, want)
	}
}

// A job with a schedule runs once, and conch jobs --check tells whether all is well.
func TestLockSchedule(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	conchtest.EachKind(t, func(t *testing.T, at conchtest.Peer) {
		// The last scheduled time was two to three hours ago, and the next one is far away.
		schedule := fmt.Sprintf("0 %d * * *", time.Now().UTC().Add(-2*time.Hour).Hour())
		check := func(prefix string, want int, text string) {
			t.Helper()
			if code, stdout, stderr := runConch(t, "jobs", prefix, "--check", "--addr", at.Addr); code != want || !strings.Contains(stdout+stderr, text) {
				t.Errorf("conch jobs --check: exit %d, want %d with %q\n%s%s", code, want, text, stdout, stderr)
			}
		}
		lock := func(grace, zone, command string) *child.Process {
			return at.Lock("x", "--schedule", schedule, "--zone", zone, "--grace", grace, "--attempts", "3", "--program", "job", "--label", "in "+zone, "--shell", "--", command)
		}
		check("", exit.OK, "no job is known")
		check("x", exit.False, "has ever run")
		lock("5h", "UTC", "exit 3").Wait()
		check("", exit.False, "x failed on ")
		lock("1h", "UTC", "exit 3").Wait()
		check("", exit.False, "x failed 2 times, last on ")
		for _, c := range [][2]string{{"UTC", ":00Z/cron\n"}, {"Etc/UTC", ""}} {
			r := lock("1h", c[0], "printenv CONCH_KEY")
			if r.Wait() != 0 || !strings.HasSuffix(r.Out.String(), c[1]) || (r.Out.Len() == 0) != (c[1] == "") || r.Err.Len() > 0 {
				t.Errorf("in %s: %q, %q", c[0], r.Out.String(), r.Err.String())
			}
		}
		// A second late start on one machine is a sign that the crontab has other times.
		if r := lock("1h", "UTC", "echo ran"); r.Wait() != 0 || r.Out.Len() > 0 || !strings.Contains(r.Err.String(), "this start is skipped") ||
			!strings.Contains(r.Err.String(), "--rerun --force") {
			t.Errorf("an extra start: %q, %q", r.Out.String(), r.Err.String())
		}
		at.Release("x")
		check("x", exit.OK, schedule+" in UTC  ok     in 2")
	})
}

// --max-time ends a command and its children however they resist, and the job counts as failed.
func TestLockMaxTime(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	conchtest.EachKind(t, func(t *testing.T, at conchtest.Peer) {
		for name, script := range map[string]string{
			"sleeps":         "sleep 1000",
			"exits with 0":   `trap "exit 0" TERM; sleep 1000 & wait`,
			"ignores":        `trap "" TERM; sleep 1000`,
			"leaves a child": `trap "" TERM; sleep 1000 & exit 0`,
		} {
			// The children inherit stdout, so the wait for the command ends only when they have.
			r := at.Lock(name, "--once", "k", "--max-time", "0.5", "--kill-after", "100ms", "--", "sh", "-c", script)
			if code := r.Wait(); code != exit.TimedOut || !strings.Contains(r.Err.String(), "longer than --max-time 500ms") {
				t.Errorf("%s: exit %d, %s", name, code, r.Err.String())
			}
			if _, stdout, _ := runConch(t, "jobs", name, "--addr", at.Addr); !strings.Contains(stdout, "exit 124") {
				t.Errorf("%s: %s", name, stdout)
			}
			if r = at.Lock(name, "--once", "k", "--attempts", "2", "--try", "--max-time", "1h", "--", "echo", "ran"); r.Wait() != 0 || r.Out.String() != "ran\n" {
				t.Errorf("after %s: %q, %q", name, r.Out.String(), r.Err.String())
			}
		}
	})
}

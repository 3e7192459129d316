//go:build unix

package lock

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/conchlock/conch/cmd/conch/conchtest"
	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/internal/testkit/child"
	"github.com/conchlock/conch/internal/testkit/longtest"
)

func TestFailedJobSaysWhy(t *testing.T) {
	t.Parallel()
	const fail = " --attempts 3 --label web2 -c -- echo\tdata;echo\tno\tpaper>&2;exit\t3"
	follow(t,
		step{"lock x --once 1" + fail, 3, "data", "no paper"},
		step{"jobs --check", exit.False, "failed", "(exit code 3)"},
		step{"lock x --once 1 --keep-output" + fail, 3, "data", "no paper"},
		step{"jobs --check", exit.False, "failed", `(exit code 3: the command said "no paper")`},
		step{"jobs x --runs", exit.OK, "on web2, ends with:\n  | no paper\n", ""},
		step{"jobs x --runs --json", exit.OK, `"output": "no paper"`, ""},
		step{"lock x --once 1 --attempts 3 --keep-output -c -- echo\tno\tpaper>/dev/null;exit\t3", 3, "", ""},
		step{"jobs --check", exit.False, "failed", "its output was redirected"},
	)
}

func TestDoubtfulLinesKeepExitCode(t *testing.T) {
	t.Parallel()
	follow(t,
		step{"lock x --once 1 -- test -d /", exit.OK, "", "outside the lock"},
		step{"lock x -- test -d /", exit.OK, "", ""},
		step{"lock x -- MODE=live true", 127, "", useShell},
		step{"lock y --every 1h --attempts 2 --retry-after 1h -- true", exit.OK, "", "no second attempt"},
	)
}

func TestMissingProgramFailsJob(t *testing.T) {
	t.Parallel()
	longtest.Skip(t)
	follow(t,
		step{"lock x --once 1 --attempts 1 -- ./missing.sh", 127, "", "not found"},
		step{"lock x --once 2 --rerun -- ./mistyped.sh", 127, "", "not found"},
		step{"jobs --check", exit.False, "failed", "(exit code 127: the command cannot be run: ./missing.sh: not found)"},
		step{"lock x --once 1 --attempts 1 -- echo ran", exit.OK, "ran", ""},
		step{"lock x --once 2 -- ./failure.go", 126, "", "permission denied"},
		step{"jobs --check", exit.False, "failed", "./failure.go: permission denied"},
	)
}

func TestMissingProgramRecordsNoPassword(t *testing.T) {
	t.Parallel()
	longtest.Skip(t)
	_, addr := conchtest.Alone(t)
	for job, program := range map[string]string{"x": "PGPASSWORD=hunter2", "y": "mysql -phunter2"} {
		conchtest.StartLock(t, addr, job, "--once", "1", "--", program).Exits(127)
		list := conchtest.Start(t, addr, "jobs", job, "--json")
		if list.Exits(exit.OK); strings.Contains(list.Printed(), "hunter2") || !strings.Contains(list.Printed(), "...: not found") {
			t.Error(list.Printed())
		}
	}
}

// A second try would get only what the first has left of the input.
func TestRetryNeedsEmptyInput(t *testing.T) {
	t.Parallel()
	longtest.Skip(t)
	_, addr := conchtest.Alone(t)
	file := filepath.Join(t.TempDir(), "data")
	if err := os.WriteFile(file, []byte("row\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for job, tries := range map[string]int{"null": 2, "cron": 2, "pipe": 1, "open": 1, "file": 1, "substituted": 1} {
		cmd := child.Self("lock", job, "--addr", addr, "--schedule", "@yearly", "--attempts", "2", "--retry-after", "1ms", "--", "sh", "-c", "echo try; exit 3", "/dev/fd/2")
		var err error
		switch job {
		case "null":
			cmd.Stdin, err = os.Open(os.DevNull)
		case "cron":
			cmd.Stdin = strings.NewReader("")
		case "pipe":
			cmd.Stdin = strings.NewReader("row\n")
		case "open":
			_, err = cmd.StdinPipe()
		case "file":
			cmd.Stdin, err = os.Open(file)
		case "substituted":
			cmd.Args = append(cmd.Args, "/dev/fd/63")
		}
		if err != nil {
			t.Fatal(err)
		}
		p := child.Start(t, cmd)
		p.Exits(3)
		if warned := strings.Contains(p.Err.String(), "only one try"); strings.Count(p.Out.String(), "try") != tries || warned != (tries == 1) {
			t.Errorf("%s: want %d tries, got %q", job, tries, p.Printed())
		}
	}
}

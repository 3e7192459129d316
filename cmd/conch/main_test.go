package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/conchlock/conch/cmd/conch/conchtest"
	"github.com/conchlock/conch/cmd/conch/exit"
)

func TestMain(m *testing.M) { conchtest.Main(m, main) }

// runConch runs a command line in this process.
func runConch(t *testing.T, args ...string) (code int, stdout, stderr string) {
	t.Helper()
	return conchtest.Run(t, rootCommand(), args...)
}

func TestBadUsage(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "file"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	tests := []struct {
		args string
		code int
		want string // part of what is said about it
	}{
		{"fly", exit.Misused, `unknown command "fly"`},
		{"pause", exit.Misused, "did you mean conch jobs pause?"},
		{"recover dir --yes", exit.Misused, "did you mean conch voters recover?"},
		{"help fly", exit.Misused, `there is no command "fly"`},
		{"demo --fly", exit.Misused, "unknown flag: --fly"},
		{"sim now", exit.Misused, `unexpected argument "now"`},
		{"demo --peers 0", exit.Misused, "--peers 0: use 1 to 31"},
		{"demo --peers many", exit.Misused, "--peers"},
		{"demo --entries 0", exit.Misused, "--entries 0"},
		{"demo --algorithm luck", exit.Misused, `no algorithm is called "luck"`},
		{"demo --discovery luck", exit.Misused, `--discovery "luck"`},
		{"demo --peers 1 --crash", exit.Misused, "--crash needs --peers 2 or more"},
		{"demo --peers 2 --kill 1", exit.Misused, "--kill needs --peers 3 or more"},
		{"demo --kill 101", exit.Misused, "--kill 101: use 0 to 100"},
		{"demo --guests 1", exit.Misused, "--guests needs --discovery serf"},
		{"demo --guests -1 --discovery serf", exit.Misused, "--guests -1"},
		{"demo --guests 1 --discovery serf --algorithm raymond", exit.Misused, "--guests: raymond needs every peer"},
		{"demo --ttl 1ms", exit.Misused, "--ttl 1ms: the minimum is 100ms"},
		{"demo --dir " + dir, exit.Misused, "is not empty"},
		{"sim now", exit.Misused, `unexpected argument "now"`},
		{"sim --algorithm luck", exit.Misused, `no algorithm is called "luck"`},
		{"sim --peers 0", exit.Misused, "--peers 0: use 1 to 31"},
		{"sim --peers 32", exit.Misused, "--peers 32: use 1 to 31"},
		{"sim --peers 3 --voters 4", exit.Misused, "4 of 3 peers cannot vote"},
		{"sim --open", exit.Misused, "--open needs --voters"},
		{"sim --open --voters 1 --algorithm raymond", exit.Misused, "--open: raymond needs every peer"},
		{"sim --runs 0", exit.Misused, "--runs 0"},
		{"sim --faults luck", exit.Misused, `--faults: no fault is called "luck"`},
		{"sim --faults wipe --algorithm token-ring", exit.Misused, "--faults: token-ring"},
		{"sim --faults stop --algorithm token-ring", exit.Misused, "--faults: token-ring keeps no state"},
		{"sim --delay long", exit.Misused, "--delay"},
		{"sim --delay 2s..1s", exit.Misused, "--delay"},
		{"sim --ttl 1ns", exit.Misused, "the minimum is 100ms"},
		{"sim --duration -1s", exit.Misused, "time does not go back"},
		{"check", exit.Misused, "name the directory of a run: conch "},
		{"check nowhere", exit.Unknown, "nowhere"},
		{"explain", exit.Misused, "name the directory of a run: conch "},
		{"explain nowhere --entry 0", exit.Misused, "--entry 0"},
		{"explain nowhere", exit.False, "nowhere"},
	}
	for _, tt := range tests {
		conchtest.Refuses(t, rootCommand(), tt.args, tt.code, tt.want)
	}
}

func TestHelp(t *testing.T) {
	t.Parallel()
	code, stdout, _ := runConch(t, "help", "all")
	if code != exit.OK {
		t.Fatalf("exit %d", code)
	}
	for _, want := range []string{"Run jobs:", "Use locks:", "conch help embedded", "demo", "peer", "check", "explain", "completion"} {
		if !strings.Contains(stdout, want) {
			t.Errorf("help does not say %q:\n%s", want, stdout)
		}
	}
	if code, stdout, _ := runConch(t, "version"); code != exit.OK || !strings.HasPrefix(stdout, "conch ") {
		t.Errorf("version: exit %d, %q", code, stdout)
	}
	if code, stdout, _ := runConch(t, "completion", "bash"); code != exit.OK || !strings.Contains(stdout, "conch") {
		t.Errorf("completion bash: exit %d, %d bytes", code, len(stdout))
	}
}

// conch lock starts without the other commands, and says the same as with them.
func TestLockAlone(t *testing.T) {
	t.Parallel()
	for _, line := range []string{"lock", "lock --help", "lock --version", "lock x --wiat 1s -- true", "lock x --try --wait 1s -- true"} {
		args := strings.Fields(line)
		wantCode, wantOut, wantErr := runConch(t, args...)
		if code, stdout, stderr := conchtest.Run(t, rootFor(args), args...); code != wantCode || stdout != wantOut || stderr != wantErr {
			t.Errorf("conch %s: exit %d, %q, %q; want %d, %q, %q", line, code, stdout, stderr, wantCode, wantOut, wantErr)
		}
	}
}

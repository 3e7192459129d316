package command

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/conchlock/conch/internal/testkit/system"
)

// script writes a script and returns its path.
func script(t *testing.T, text string) string {
	t.Helper()
	f, err := os.CreateTemp(t.TempDir(), "")
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if _, err := f.WriteString(text + "\n"); err != nil {
		t.Fatal(err)
	}
	return f.Name()
}

// number waits for NAME=N, and returns N.
func (s *session) number(name string) (n int) {
	s.t.Helper()
	fmt.Sscanf(s.expect(name+`=\d+\r\n`), name+"=%d", &n)
	return n
}

// leads returns when a process leads a group. A runner that does has left the one of its
// command: what is typed before may come twice.
func leads(t *testing.T, pid int) {
	t.Helper()
	eventually(t, "the runner leads a group", func() bool {
		group, err := unix.Getpgid(pid)
		return err != nil || group == pid
	})
}

// TestInFront: wherever the command line puts it, the command is in the foreground of
// its terminal, as programs ask before they show how far they are or want a password.
func TestInFront(t *testing.T) {
	system.SkipUnderQemu(t, noSubreaper)
	t.Parallel()
	s := startShell(t)
	front := script(t, `read -r _ _ _ _ group _ _ front _ </proc/$$/stat; [ $group = $front ] && echo "in fro""nt" || echo "be""hind"`)
	out := t.TempDir() + "/out"
	for _, line := range []string{
		"$run bash " + front,
		"$run bash " + front + " | cat",
		": | $run bash " + front,
		"$run bash " + front + " >" + out + "; cat " + out,
		"bash " + script(t, "$run bash "+front+"; :"),
		"echo bash " + front + " | xargs $run",
	} {
		s.typed(line + "\n")
		if got := s.expect("in front\r\n|behind\r\n"); got != "in front\r\n" {
			t.Errorf("%s: %s", line, got)
		}
		s.expect("% ")
	}
}

// echoLines is a loop of bash that says what it reads. Bash looks after traps when read has
// timed out, which may be in mid-line.
const echoLines = `line=; while :; do read -t 0.2 -r x; s=$?; line+=$x; [ $s = 0 ] && { echo "got $line"; line=; }; done`

// TestSignalsInScript: beside others, too, the command gets each signal once, whether it
// was typed or sent to the runner, and reads the terminal.
func TestSignalsInScript(t *testing.T) {
	system.SkipUnderQemu(t, noSubreaper)
	t.Parallel()
	command := script(t, `trap "echo INT" INT; trap "exit 5" TERM; echo runner=$PPID; `+echoLines+` </dev/tty`)
	for name, line := range map[string]string{
		"in a script":       "bash " + script(t, "trap : INT; $run bash "+command+"; exit $?"),
		"last in a pipe":    ": | $run bash " + command,
		"without a pipe":    "$run bash " + command,
		"with other output": "$run bash " + command + " 2>/dev/null",
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := startShell(t)
			s.typed(line + "\n")
			runner := s.number("runner")
			leads(t, runner)
			interrupts := []func(){func() { s.typed("\x03") }, func() { unix.Kill(runner, unix.SIGINT) }}
			for i := range 4 {
				interrupts[i%len(interrupts)]()
				s.expect("INT\r\n")
				s.typed("word\n") // a second INT would show before the answer
				if got := s.expect(`(?s).*got word\r\n`); strings.Contains(got, "INT") {
					t.Errorf("twice: %q", got)
				}
			}
			unix.Kill(runner, unix.SIGTERM)
			s.code(5)
		})
	}
}

// TestTypedInPipeline: a runner that leads a pipeline gets what is typed, as its command
// does, and does not pass it on; but what else it gets.
func TestTypedInPipeline(t *testing.T) {
	t.Parallel()
	s := startShell(t)
	s.typed(`$run env COMMAND_ROLE="echo, too" $run | bash -c 'trap "" INT; exec cat'` + "\n")
	s.expect("ready\r\n")
	for range 50 { // Two signals that arrive together count as one, which hides the second in that round.
		s.typed("\x03")
		s.expect("INT\r\n")
		unix.Kill(s.group(), unix.SIGUSR1)
		if got := s.expect(`(?s).*USR1\r\n`); strings.Contains(got, "INT") {
			t.Errorf("twice: %q", got)
		}
	}
	unix.Kill(s.group(), unix.SIGTERM)
	s.expect("TERM\r\n")
	s.expect("% ")
}

// TestLoopInterrupted: one Ctrl-C ends a loop in a script, also when the command has read
// the terminal.
func TestLoopInterrupted(t *testing.T) {
	system.SkipUnderQemu(t, noSubreaper)
	t.Parallel()
	s := startShell(t, "COMMAND_DIE=yes")
	s.typed("bash " + script(t, `for i in 1 2; do $run bash -c 'read -r x; echo "got $x"; exec sleep 1000'; done; echo went on`) + "\n")
	s.typed("word\n")
	s.expect("got word\r\n")
	s.typed("\x03")
	s.code(130)
}

// TestShellInPipeline: an interactive shell makes a group of its own, and is continued all
// the same.
func TestShellInPipeline(t *testing.T) {
	system.SkipUnderQemu(t, noSubreaper)
	t.Parallel()
	s := startShell(t, "COMMAND_TTL=60s")
	s.typed("$run bash --norc -ic 'suspend; echo al\"\"ive' | cat\n")
	s.expect("Stopped")
	s.expect("% ")
	s.typed("fg\n")
	s.expect("cat\r\n")
	s.expect("alive\r\n")
	s.code(0)
}

// TestStopTypedWithoutJobControl: where no shell could continue a script, as in a
// container, Ctrl-Z stops neither the script nor its command, nor one inside another.
func TestStopTypedWithoutJobControl(t *testing.T) {
	system.SkipUnderQemu(t, noSubreaper)
	t.Parallel()
	for _, run := range []string{"$run", "$run $run", "$run bash " + script(t, `$run "$@"; exit $?`)} {
		s := startShell(t, "COMMAND_TTL=60s")
		s.typed("exec bash " + script(t, run+" bash -c 'echo ready; read -r x; exit $x'; echo ended=$?; read -r x") + "\n")
		s.expect("ready\r\n")
		s.typed("\x1a")
		s.expect(`\^Z`)
		s.typed("7\n")
		if code := s.number("ended"); code != 7 {
			t.Errorf("%s: exit %d", run, code)
		}
	}
}

// TestOthersInScript: whatever ends the command, and all that it has started, leaves the
// others of the script alone.
func TestOthersInScript(t *testing.T) {
	system.SkipUnderQemu(t, noSubreaper)
	t.Parallel()
	// The runner passes on a signal only after it has told the keeper about the command.
	const killRunner = "trap 'kill -KILL $PPID' USR1; kill -USR1 $PPID; wait; exec sleep 1000"
	for name, c := range map[string]struct {
		ends bool // the hold
		last string
		code int
	}{
		"the hold has ended":    {true, "exec sleep 1000", 137},
		"the runner is killed":  {false, killRunner, 137},
		"all are told to end":   {false, "trap - TERM; kill -TERM $$", 143},
		"the command has ended": {true, "exit 3", 3},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			orders := t.TempDir() + "/orders"
			if err := unix.Mkfifo(orders, 0o600); err != nil {
				t.Fatal(err)
			}
			s := startShell(t, "COMMAND_KILL_AFTER=100ms", "COMMAND_ORDERS="+orders)
			command := script(t, "trap '' TERM USR1; echo command=$$; echo runner=$PPID; read -r _; sleep 1000 & echo inside=$!; setsid sleep 1000 & echo outside=$!; "+c.last)
			s.typed("bash " + script(t, "(sleep 1000 & echo other=$!); $run bash "+command+"; echo ended=$?; read -r x") + "\n")
			other := s.number("other")
			defer unix.Kill(other, unix.SIGKILL)
			first := s.number("command")
			keeper := keeperOf(t, s.number("runner"), first)
			s.typed("\n")
			job := []int{s.number("inside"), s.number("outside")}
			if c.last == "exit 3" {
				eventually(t, "the command has ended", func() bool { return state(first) == 0 || state(first) == 'Z' })
			}
			if c.ends {
				if err := os.WriteFile(orders, []byte("end\n"), 0); err != nil {
					t.Fatal(err)
				}
			}
			if code := s.number("ended"); code != c.code {
				t.Errorf("exit %d, want %d", code, c.code)
			}
			for _, pid := range job {
				eventually(t, "all of the job are dead", func() bool { return state(pid) == 0 || state(pid) == 'Z' })
			}
			awaitKeeper(t, keeper)
			if !spared(t, other) {
				t.Error("the other one is dead")
			}
		})
	}
}

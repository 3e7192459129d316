//go:build unix

package lock

import (
	"bufio"
	"encoding/json"
	"errors"
	"io"
	"net"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/conchlock/conch/cmd/conch/conchtest"
	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/internal/lab/loopback"
	"github.com/conchlock/conch/internal/sys/label"
	"github.com/conchlock/conch/internal/testkit/child"
	"github.com/conchlock/conch/internal/testkit/holdkind"
	"github.com/conchlock/conch/internal/testkit/longtest"
)

// The command's exit code is conch lock's, and its environment says what it holds.
func TestLockExitCodes(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	_, addr := conchtest.Alone(t)
	self := os.Args[0]
	for _, tt := range []struct {
		args     string
		code     int
		out, err string
	}{
		{"x -- sh -c exit", 0, "", ""},
		{"x --shell -- echo\tone;\texit\t3", 3, "one\n", ""},
		{"x -- sh -c kill\t-9\t$$", 137, "", ""},
		{"x -- nonesuch", 127, "", "nonesuch: not found in $PATH"},
		{"x -- /", 126, "", "is a directory"},
		{"x -- /nowhere/at/all", 127, "", "not found"},
		{"x --shell -- [\t$CONCH_LOCK\t=\tx\t]\t&&\t[\t$CONCH_TOKEN\t-gt\t0\t]", 0, "", ""},
		{"x -- " + self + " lock y -- sh -c echo\t$CONCH_LOCK", 0, "y\n", ""},
		{"cafe\u0301 -- sh -c echo\t$CONCH_LOCK", 0, "caf\u00e9\n", ""}, // as macOS spells it, and as others do
		{"cafe\u0301 -- " + self + " lock caf\u00e9 -- true", exit.NotAcquired, "", "it would wait for itself"},
		{"x -- " + self + " lock x -- true", exit.NotAcquired, "", "it would wait for itself"},
		{"x -- " + self + " lock y -- " + self + " lock z -- " + self + " lock x -- true", exit.NotAcquired, "", "it would wait for itself"},
		{"x -- " + self + " lock y -- " + self + " lock z -- true", 0, "", ""},
		{"x --name a --peer a=192.0.2.1:1 -- true", exit.Misused, "", "CONCH_PLAIN_TEXT=1"},
		{"x --name a --peer a=192.0.2.1:1 --plain-text -- true", exit.NoPeer, "", "cannot listen on 192.0.2.1:1"},
		{"x ls -la", exit.Misused, "", "conch lock x -- ls -la\n"},
		{"x ls", exit.Misused, "", "conch lock x -- ls\n"},
		{"--try x --wait 1s grep --label a\tb it's", exit.Misused, "", `conch lock --try x --wait 1s -- grep --label 'a b' 'it'\''s'` + "\n"},
		{"x sh -c echo\thi", exit.Misused, "", "conch lock x -- sh -c 'echo hi'\n"},
		{"x -c echo hi", exit.Misused, "", "conch lock x -c -- echo hi\n"},
		{"x -c touch\tmonth end", exit.Misused, "", "write each single quote as"},
		{"x -c TITLE=month end\t./report -v", exit.Misused, "", "write each single quote as"},
		{"x --schedule @every\t24h -- true", exit.Misused, "", "as in: --every 24h\n"},
		{"x --every @every\t1h30m -- true", exit.Misused, "", "as in: --every 1h30m\n"},
		{"x -w 1 true\t&&\ttrue", exit.Misused, "", "as in: conch lock x -w 1 -c 'true && true'\n"},
		{"x true;true", exit.Misused, "", "as in: conch lock x -c 'true;true'\n"},
		{"x A=b make", exit.Misused, "", "as in: conch lock x -c 'CMD ARGS'\n"},
		{"x -- true\t&&\ttrue", 127, "", "replace -- by -c"},
		{"-- true\t&&\ttrue", exit.Misused, "", "as in: conch lock NAME -c 'true && true'\n"},
		{"-c true\t&&\ttrue", exit.Misused, "", "as in: conch lock NAME -c 'true && true'\n"},
		{"-c -- cd /", exit.Misused, "", "as in: conch lock NAME -c -- cd /\n"},
		{"-c -- rm a\tb", exit.Misused, "", "as in: conch lock NAME -c 'CMD ARGS'\n"},
		{"x -c -- MODE=full echo müller 50% a@b:/c,d", 0, "müller 50% a@b:/c,d\n", ""},
		{"my\tlock", exit.Misused, "", "as in: conch lock 'my lock' -- CMD ARGS\n"},
		{"200", exit.Misused, "", "use conch hold NAME"},
		{"-x -w 10 9", exit.Misused, "", "use conch hold NAME"},
		{"200 -- true", 0, "", ""},
		{"x --nonsense -- ls", exit.Misused, "", "unknown flag: --nonsense"},
		{"x", exit.Misused, "", "write the command after --"},
		{"x --", exit.Misused, "", "write the command after --"},
		{"x y -- true", exit.Misused, "", "write the command after --"},
		{"-- ./x y", exit.Misused, "", "conch lock NAME -- ./x y"},
		{"x --wait -1s -- true", exit.Misused, "", "--wait -1s: it cannot be negative"},
		{"x --wait 1s --try -- true", exit.Misused, "", "--try and --wait contradict each other"},
		{"x --code-lost 256 -- true", exit.Misused, "", "an exit code must be from 0 to 255"},
		{"x --label of\xff\na\x1bfile --shell -- " + self + "\tlocks\t|\tgrep\t-o\tof.*", 0, "of? a file on " + label.Host() + "\n", ""},
		{"x --label " + strings.Repeat("x", 201) + " -- true", exit.Misused, "", "--label"},
		{"x --kill-after -1s -- true", exit.Misused, "", "--kill-after -1s"},
		{"x --addr unix:/nowhere -- true", exit.NoPeer, "", "no peer answers at unix:/nowhere: start one with conch peer"},
		{"x --addr nothing -- true", exit.Misused, "", "write HOST:PORT"},
		{"x --ttl 100ms -- true", exit.Misused, "", "--ttl 100ms: use 1s to 1h"},
		{"\x01 -- true", exit.Misused, "", "lock name"},
	} {
		args := strings.Split(tt.args, " ")
		for i := range args {
			args[i] = strings.ReplaceAll(args[i], "\t", " ")
		}
		r := conchtest.StartLock(t, addr, args...)
		if code := r.Wait(); code != tt.code || r.Out.String() != tt.out || !strings.Contains(r.Err.String(), tt.err) {
			t.Errorf("conch lock %s: exit %d, want %d; stdout %q, stderr %q", tt.args, code, tt.code, r.Out.String(), r.Err.String())
		}
	}
}

// Who does not get the lock in time says so, with a code of its own.
func TestLockNotAcquired(t *testing.T) {
	t.Parallel()
	conchtest.EachKind(t, func(t *testing.T, at conchtest.Peer) {
		holder, in := conchtest.Holding(t, at.Addr, at.Args("x")[1:]...)
		shown := ", through peer a"
		if at.Kind == holdkind.Lease {
			shown = " until it is released or no longer renewed"
		}
		for _, flags := range [][]string{{"--try"}, {"-n"}, {"-w", "0.05"}, {"--wait", "0"}, {"--wait", "50ms"}, {"--wait", "50ms", "--code-not-acquired", "5"}} {
			r := at.Lock(append(append([]string{"x"}, flags...), "--", "echo", "never")...)
			want := exit.NotAcquired
			if len(flags) == 4 {
				want = 5
			}
			if code := r.Wait(); code != want || r.Out.Len() > 0 || !strings.Contains(r.Err.String(), "not acquired") || !strings.Contains(r.Err.String(), shown) || !strings.Contains(r.Err.String(), "process") {
				t.Errorf("%v: exit %d, stdout %q, stderr %q", flags, code, r.Out.String(), r.Err.String())
			}
		}
		for _, flag := range []string{"--try", "--wait=50ms"} {
			if r := at.Lock("x", flag, "--code-not-acquired", "0", "--", "echo", "never"); r.Wait() != 0 || r.Out.Len()+r.Err.Len() > 0 {
				t.Errorf("%s, and that is fine: %v, stdout %q, stderr %q", flag, r.ProcessState, r.Out.String(), r.Err.String())
			}
		}
		r := at.Lock("x", "--", "echo", "at last")
		in.Close()
		if code := holder.Wait(); code != 0 {
			t.Errorf("the holder ends with %d: %s", code, holder.Err.String())
		}
		if code := r.Wait(); code != 0 || r.Out.String() != "at last\n" {
			t.Errorf("exit %d, %q, %q", code, r.Out.String(), r.Err.String())
		}
	})
}

// Everybody in the cluster sees the label. By default it names the program, and has none
// of its arguments: there may be passwords among them.
func TestLockLabel(t *testing.T) {
	t.Parallel()
	_, addr := conchtest.Alone(t)
	script := "exec " + os.Args[0] + " why x --json"
	for _, tt := range []struct {
		args []string
		want string // the end of the label
	}{
		{[]string{"--", "/bin/sh", "-c", script, "dump", "--password=hunter2"}, ", /bin/sh)"},
		{[]string{"--shell", "--", "PASSWORD=hunter2 " + script}, ", /bin/sh)"},
		{[]string{"--label", "the nightly job", "--", "/bin/sh", "-c", script}, "the nightly job"},
	} {
		r := child.Start(t, exec.Command(os.Args[0], append([]string{"lock", "x"}, tt.args...)...), "CONCH_ADDR="+addr, "SHELL=/bin/sh")
		code := r.Wait()
		var v struct {
			Locks []struct{ Holder struct{ Label string } }
		}
		if err := json.Unmarshal(r.Out.Bytes(), &v); err != nil || code != 0 || len(v.Locks) != 1 {
			t.Fatalf("%q: exit %d, %v: %s%s", tt.args, code, err, r.Out.String(), r.Err.String())
		}
		if got := v.Locks[0].Holder.Label; !strings.HasSuffix(got, tt.want) || strings.Contains(r.Out.String(), "hunter2") {
			t.Errorf("%q: the label is %q", tt.args, got)
		}
	}
}

// With --command-only the lock is free when the command has ended, and what that has left
// in the background goes on.
func TestLockCommandOnly(t *testing.T) {
	t.Parallel()
	_, addr := conchtest.Alone(t)
	out, outIn, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer out.Close()
	r := exec.Command(os.Args[0], "lock", "x", "--command-only", "--", "sh", "-c", `exec 3<&0; { read line <&3; echo "$line"; } & exit 3`)
	r.Env = append(os.Environ(), "CONCH_ADDR="+addr)
	r.Stdout, r.Stderr = outIn, os.Stderr
	stdin, in, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	r.Stdin = stdin
	defer in.Close()
	if err := r.Start(); err != nil {
		t.Fatal(err)
	}
	stdin.Close()
	outIn.Close()
	if r.Wait(); r.ProcessState.ExitCode() != 3 {
		t.Errorf("the command: %v", r.ProcessState)
	}
	if next := conchtest.StartLock(t, addr, "x", "--wait", "1m", "--", "true"); next.Wait() != 0 {
		t.Errorf("the next one: %s", next.Err.String())
	}
	io.WriteString(in, "still here\n")
	if line, err := bufio.NewReader(out).ReadString('\n'); line != "still here\n" {
		t.Errorf("in the background: %q, %v", line, err)
	}
}

// When conch lock is killed, its command and what that has started die, and the next one
// gets in.
func TestLockKilled(t *testing.T) {
	t.Parallel()
	_, addr := conchtest.Alone(t)
	out, in, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer out.Close()
	script := "sleep 1000 & echo in; wait"
	if runtime.GOOS == "linux" { // Elsewhere, what leaves the process group escapes.
		script = "setsid sleep 1000 & " + script
	}
	holder := exec.Command(os.Args[0], "lock", "x", "--ttl", "5s", "--", "sh", "-c", script)
	holder.Env = append(os.Environ(), "CONCH_ADDR="+addr)
	holder.Stdout = in
	if err := holder.Start(); err != nil {
		t.Fatal(err)
	}
	in.Close()
	lines := bufio.NewReader(out)
	if line, err := lines.ReadString('\n'); err != nil {
		t.Fatalf("the command says %q: %v", line, err)
	}
	holder.Process.Kill()
	holder.Wait()
	out.SetReadDeadline(time.Now().Add(time.Minute))
	if _, err := lines.ReadByte(); err != io.EOF {
		t.Errorf("somebody lives: %v", err)
	}
	if r := conchtest.StartLock(t, addr, "x", "--", "true"); r.Wait() != 0 {
		t.Errorf("after the holder was killed: %s", r.Err.String())
	}
}

// Whoever types the name of the process that sees to that learns that it is none of his.
func TestLockKeeperTyped(t *testing.T) {
	t.Parallel()
	out, err := exec.Command(os.Args[0], keeperCommand).CombinedOutput()
	if ended := (*exec.ExitError)(nil); !errors.As(err, &ended) || ended.ExitCode() != exit.Misused || !strings.Contains(string(out), "cannot be used by itself") {
		t.Errorf("%v: %s", err, out)
	}
}

// A peer that is gone, or hangs, costs the command its lock: it is ended in time.
func TestLockLost(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	for _, sig := range []syscall.Signal{syscall.SIGKILL, syscall.SIGSTOP} {
		t.Run(sig.String(), func(t *testing.T) {
			t.Parallel()
			peer, addr := conchtest.Alone(t)
			holder, _ := conchtest.Holding(t, addr, "--ttl", "8s", "--code-lost", "75")
			began := time.Now()
			peer.Process.Signal(sig)
			if code := holder.Wait(); code != 75 || !strings.Contains(holder.Err.String(), "was lost while the command ran") {
				t.Errorf("exit %d after %s: %s", code, time.Since(began), holder.Err.String())
			}
			peer.Process.Signal(syscall.SIGCONT)
		})
	}
}

// Without a peer on the machine, conch lock is one itself.
func TestLockTakesPart(t *testing.T) {
	t.Parallel()
	addrs, err := loopback.Free(1)
	if err != nil {
		t.Fatal(err)
	}
	r := conchtest.StartLock(t, "unix:/nowhere", "x", "--name", "a", "--peer", "a="+addrs[0], "--", "sh", "-c", "echo $CONCH_LOCK")
	if code := r.Wait(); code != 0 || r.Out.String() != "x\n" {
		t.Errorf("exit %d, %q, %q", code, r.Out.String(), r.Err.String())
	}
	r = conchtest.StartLock(t, "unix:/nowhere", "x", "--name", "b", "--peer", "a="+addrs[0], "--", "true")
	if code := r.Wait(); code != exit.Misused || !strings.Contains(r.Err.String(), "b is not among the peers (a)") {
		t.Errorf("exit %d, %q", code, r.Err.String())
	}
}

// A span in the environment is shown to those who ask who holds the lock, and the command
// has it as it was. What is none is named, and costs nothing else.
func TestLockTraceparent(t *testing.T) {
	longtest.Skip(t)
	_, addr := conchtest.Alone(t)
	for _, tt := range []struct{ env, want, err string }{
		{"", "", ""},
		{"00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01", "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01", ""},
		{"00-0AF7651916CD43DD8448EB211C80319C-b7ad6b7169203331-01", "", "TRACEPARENT"},
		{"00-00000000000000000000000000000000-b7ad6b7169203331-01", "", "TRACEPARENT"},
		{"nonsense\x01", "", `TRACEPARENT "nonsense\x01" is ignored`},
	} {
		t.Setenv("TRACEPARENT", tt.env)
		holder := conchtest.StartLock(t, addr, "x", "--", "sh", "-c", `printf '%s\n' "$TRACEPARENT"; exec `+os.Args[0]+" why x --json")
		code := holder.Wait()
		first, rest, _ := strings.Cut(holder.Out.String(), "\n")
		var v struct {
			Locks []struct{ Holder struct{ Trace string } }
		}
		if err := json.Unmarshal([]byte(rest), &v); err != nil || code != 0 || len(v.Locks) != 1 {
			t.Fatalf("%q: exit %d, %v: %s%s", tt.env, code, err, holder.Out.String(), holder.Err.String())
		}
		if got := v.Locks[0].Holder.Trace; first != tt.env || got != tt.want || !strings.Contains(holder.Err.String(), tt.err) || tt.err == "" && holder.Err.Len() > 0 {
			t.Errorf("%q: the command has %q, others see %q; %s", tt.env, first, got, holder.Err.String())
		}
	}
}

// A try that gets no answer says so, even where a lock that is taken is no failure.
func TestLockCannotTell(t *testing.T) {
	t.Parallel()
	silent, err := net.Listen("tcp", "127.0.0.1:0") // The other voter never answers.
	if err != nil {
		t.Fatal(err)
	}
	defer silent.Close()
	_, addr := conchtest.Alone(t, "--peer", "b="+silent.Addr().String())
	for code, flags := range map[int][]string{exit.NotAcquired: nil, 0: {"--code-not-acquired", "0", "--and", "y"}} {
		r := conchtest.StartLock(t, addr, append(append([]string{"x", "--try"}, flags...), "--", "echo", "never")...)
		if r.Wait() != code || r.Out.Len() > 0 || !strings.Contains(r.Err.String(), "cannot tell whether it is free") {
			t.Errorf("%v: %v, stdout %q, stderr %q", flags, r.ProcessState, r.Out.String(), r.Err.String())
		}
	}
}

package command

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/conchlock/conch/internal/testkit/longtest"
	"github.com/conchlock/conch/internal/testkit/system"
)

// TestExitCodes passes them on.
func TestExitCodes(t *testing.T) {
	dir := t.TempDir()
	write := func(name, text string) string {
		if err := os.WriteFile(dir+"/"+name, []byte(text), 0o700); err != nil {
			t.Fatal(err)
		}
		return dir + "/" + name
	}
	for _, c := range []struct {
		args []string
		want report
	}{
		{[]string{"true"}, report{}},
		{[]string{"sh", "-c", "exit 3"}, report{Code: 3}},
		{[]string{"sh", "-c", "exit 255"}, report{Code: 255}},
		{[]string{"sh", "-c", "kill -TERM $$"}, report{Code: 143, Signal: 15}},
		{[]string{"sh", "-c", "kill -KILL $$"}, report{Code: 137, Signal: 9}},
		{[]string{write("plain", "exit 4")}, report{Code: 4}}, // no #!
		{[]string{write("binary", "\x7fELF\x00\x01")}, report{Code: 126, Err: dir + "/binary: cannot be run on this machine"}},
		{[]string{write("orphan", "#!/nowhere/sh\n")}, report{Code: 126, Err: dir + "/orphan: its interpreter was not found"}},
		{[]string{"/nowhere/at-all"}, report{Code: 127, Err: "/nowhere/at-all: not found"}},
		{[]string{dir}, report{Code: 126, Err: dir + ": is a directory"}},
	} {
		cmd := exec.Command(executablePath(t), c.args...)
		r := startFrom(t, cmd, []string{"COMMAND_ROLE=run"})
		if got := r.wait(); got.Code != c.want.Code || got.Signal != c.want.Signal || got.Err != c.want.Err || got.Lost {
			t.Errorf("%q: %+v, want %+v", c.args, got, c.want)
		}
	}
}

// TestShell has the user's shell read the words.
func TestShell(t *testing.T) {
	r := startRun(t, []string{"COMMAND_SHELL=yes", "SHELL=/bin/sh", "COMMAND_ENV=WORD=seven"}, "echo $WORD;", "exit", "3")
	r.expect(1, "seven")
	if got := r.wait(); got.Code != 3 {
		t.Errorf("%+v", got)
	}
}

// TestNestedEnvironment has an inner command see the inner values, and just them.
func TestNestedEnvironment(t *testing.T) {
	t.Setenv("COMMAND_ENV", "TOKEN=1 LOCK=a")
	r := startRun(t, nil, "env", "-u", "COMMAND_FD", "COMMAND_ENV=TOKEN=2", executablePath(t), "env")
	found := make(map[string][]string)
	for {
		s, err := r.out.ReadString('\n')
		if err != nil {
			break
		}
		name, value, _ := strings.Cut(strings.TrimSpace(s), "=")
		found[name] = append(found[name], value)
	}
	if got := strings.Join(found["TOKEN"], " "); got != "2" {
		t.Errorf("TOKEN is %q", got)
	}
	if got := strings.Join(found["LOCK"], " "); got != "a" {
		t.Errorf("LOCK is %q", got)
	}
	r.wait()
}

// TestStreams gives the command our very descriptors, and no others: those that
// it would have without us.
func TestStreams(t *testing.T) {
	const list = `for i in 0 1 2; do readlink /proc/$$/fd/$i; done; set -- /proc/$$/fd/*; echo "${@##*/}"`
	in, _ := pipe(t)
	bare := exec.Command("bash", "-c", list)
	bare.Stdin, bare.Stderr = in, os.Stderr
	bare.ExtraFiles = []*os.File{nil, nil} // In the runner, its own pipes replace whatever the test has inherited.
	out, err := bare.Output()
	if err != nil {
		t.Fatal(err)
	}
	want := strings.Split(strings.TrimSpace(string(out)), "\n")
	cmd := exec.Command(executablePath(t), "bash", "-c", "readlink /proc/$PPID/fd/1;"+list)
	cmd.Stdin = in
	r := startFrom(t, cmd, []string{"COMMAND_ROLE=run"})
	want[1] = r.line() // our stdout
	for i, w := range want {
		if got := r.line(); got != w {
			t.Errorf("descriptor %d: %s, want %s", i, got, w)
		}
	}
	r.wait()
}

// TestSignals has each one reach the whole group once, however often it is sent.
func TestSignals(t *testing.T) {
	for _, end := range []string{"TERM", "cancel"} {
		r := startRun(t, []string{"COMMAND_KILL_AFTER=200ms"}, "env", "COMMAND_ROLE=echo", executablePath(t))
		r.expect(2, "ready")
		for _, s := range []unix.Signal{unix.SIGINT, unix.SIGHUP, unix.SIGQUIT, unix.SIGUSR1, unix.SIGUSR2, unix.SIGWINCH, unix.SIGINT, unix.SIGINT} {
			r.signal(s)
			r.expect(2, strings.TrimPrefix(unix.SignalName(s), "SIG"))
		}
		if end == "TERM" {
			r.signal(unix.SIGTERM)
		} else {
			r.order("cancel")
		}
		r.expect(2, "TERM")
		if got := r.wait(); got.Code != 7 || got.Lost {
			t.Errorf("%+v", got)
		}
	}
}

// TestIgnored leaves what our caller ignores ignored, as nohup wants it.
func TestIgnored(t *testing.T) {
	system.SkipUnderQemu(t, "it does not pass ignored signals on to a new program")
	cmd := exec.Command("sh", "-c", `trap '' HUP; exec "$@"`, "sh", executablePath(t), "sh", "-c", `kill -HUP $PPID; kill -HUP $$; echo alive`)
	r := startFrom(t, cmd, []string{"COMMAND_ROLE=run"})
	r.expect(1, "alive")
	if got := r.wait(); got.Code != 0 {
		t.Errorf("%+v", got)
	}
}

const stubborn = `trap '' TERM INT HUP; echo ready; exec sleep 1000`

// TestLeaseEnds stops a command whose lease is not renewed: by SIGTERM, and by
// SIGKILL before the lease ends if it does not care, also if it hangs in a full
// pipe or is stopped.
func TestLeaseEnds(t *testing.T) {
	for name, c := range map[string]struct {
		script string
		code   int
	}{
		"obeys":                    {`trap 'exit 5' TERM; echo ready; while :; do read -r _ <> "$0"; done`, 5},
		"does not care":            {stubborn, 137},
		"full pipe":                {`echo ready; exec cat /dev/zero`, 143},
		"full pipe, does not care": {`trap '' TERM; echo ready; exec cat /dev/zero`, 137},
		"stopped":                  {`trap 'exit 6' TERM; echo ready; kill -STOP $$; while :; do read -r _ <> "$0"; done`, 6},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			fifo := t.TempDir() + "/fifo"
			if err := unix.Mkfifo(fifo, 0o600); err != nil {
				t.Fatal(err)
			}
			r := startRun(t, []string{"COMMAND_TTL=3s"}, "bash", "-c", c.script, fifo)
			r.expect(1, "ready")
			r.order("stay")
			rep := r.report()
			if rep.Code != c.code {
				t.Errorf("%+v, want code %d", rep, c.code)
			}
			r.inTime(rep)
			r.Wait()
			r.ended = true
			if strings.HasPrefix(name, "full") {
				if _, err := r.out.Discard(65536); err != nil {
					t.Errorf("the pipe was not full: %v", err)
				}
			}
			r.gone()
		})
	}
}

// TestLeaseRenewed lets a command be whose lease is renewed, in time or late.
func TestLeaseRenewed(t *testing.T) {
	t.Parallel()
	fifo := t.TempDir() + "/fifo"
	if err := unix.Mkfifo(fifo, 0o600); err != nil {
		t.Fatal(err)
	}
	r := startRun(t, []string{"COMMAND_TTL=3s"}, "bash", "-c", `trap 'echo TERM' TERM; exec 3<> "$0"; echo ready; until read -r _ <&3; do :; done; exit 2`, fifo)
	r.expect(1, "ready")
	r.order("stay")
	r.expect(1, "TERM")
	began := time.Now()
	r.order("renew")
	// It is alive after the time at which it would have been killed.
	eventually(t, "a second passes", func() bool { return time.Since(began) > 1200*time.Millisecond })
	if err := os.WriteFile(fifo, []byte("go on\n"), 0); err != nil {
		t.Fatal(err)
	}
	if got := r.wait(); got.Code != 2 {
		t.Errorf("%+v", got)
	}
}

// TestHoldEnds ends the command at once, with a lease or without.
func TestHoldEnds(t *testing.T) {
	t.Parallel()
	for _, ttl := range []string{"0s", "10m"} {
		for script, code := range map[string]int{`echo ready; exec sleep 1000`: 143, stubborn: 137} {
			r := startRun(t, []string{"COMMAND_TTL=" + ttl, "COMMAND_KILL_AFTER=200ms"}, "sh", "-c", script)
			r.expect(1, "ready")
			r.order("end")
			if got := r.wait(); got.Code != code || !got.Lost {
				t.Errorf("lease of %s: %+v, want code %d", ttl, got, code)
			}
		}
	}
}

// daemons start twenty processes that leave the group, and the parent, and do not
// care for signals.
const daemons = `
	for i in $(seq 20); do
		setsid -f sh -c 'trap "" TERM INT HUP; echo ready; exec sleep 1000'
	done`

// TestDaemons ends also those that left the group, in time, whether the command
// that started them lives or not.
func TestDaemons(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct{ then, only string }{{"exec sleep 1000", ""}, {"exec sleep 1000", "yes"}, {"exit 0", ""}} {
		r := startRun(t, []string{"COMMAND_TTL=1500ms", "COMMAND_ONLY=" + tt.only}, "bash", "-c", daemons+"\n"+tt.then)
		r.expect(20, "ready")
		r.order("stay")
		r.inTime(r.wait())
	}
}

// TestForks ends also those that run away by forking, each in a session of its own.
func TestForks(t *testing.T) {
	longtest.Skip(t)
	const fork = `trap '' TERM; export self='for i in 1 2 3; do :; done; setsid -f sh -c "$self"'
		for i in $(seq 10); do setsid -f sh -c "$self"; done; echo ready; exec sleep 1000`
	r := startRun(t, []string{"COMMAND_TTL=1500ms"}, "bash", "-c", fork)
	r.expect(1, "ready")
	r.order("stay")
	r.inTime(r.wait())
}

// TestLeftBehind waits for what the command left in the background, says so, and
// ends it when the user wants that.
func TestLeftBehind(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		script string
		signal unix.Signal // none: it ends by itself
	}{
		"in the group":               {`sleep 1000 & exit 3`, unix.SIGINT},
		"outside":                    {`setsid -f sleep 1000; exit 3`, unix.SIGTERM},
		"outside, and does not care": {`setsid -f sh -c 'trap "" TERM INT; exec sleep 1000'; exit 3`, unix.SIGINT},
		"ends by itself":             {`setsid -f sleep 0.5; exit 3`, 0},
	} {
		t.Run(name, func(t *testing.T) {
			r := startRun(t, []string{"COMMAND_TTL=5s", "COMMAND_KILL_AFTER=200ms"}, "sh", "-c", c.script)
			// The child of a shell has its name until it runs sleep.
			if got := r.warning(); !strings.HasPrefix(got, "waiting for s") || !strings.Contains(got, "left in the background by the command") || !strings.HasSuffix(got, "use --command-only") {
				t.Errorf("it says: %s", got)
			}
			if c.signal != 0 {
				r.signal(c.signal)
			}
			if got := r.wait(); got.Code != 3 || got.Lost {
				t.Errorf("%+v", got)
			}
		})
	}
}

// TestWarningBlocks: while nobody reads what we say, the lease is watched all the same.
func TestWarningBlocks(t *testing.T) {
	t.Parallel()
	r := startRun(t, []string{"COMMAND_TTL=3s", "COMMAND_PAGER=yes"}, "sh", "-c", `sleep 1000 & exit 3`)
	r.warning()
	r.order("stay")
	eventually(t, "what was left behind has ended", func() bool {
		return len(living(family(processes(), func(p process) bool { return p.parent == r.Process.Pid }))) == 0
	})
	r.order("heard")
	r.inTime(r.wait())
}

// TestTermination ends what a command leaves behind that was told to end.
func TestTermination(t *testing.T) {
	for _, only := range []string{"", "yes"} {
		r := startRun(t, []string{"COMMAND_ONLY=" + only}, "bash", "-c", `setsid -f sleep 1000; echo ready; exec sleep 1000`)
		r.expect(1, "ready")
		r.signal(unix.SIGTERM)
		if got := r.wait(); got.Code != 143 || got.Lost {
			t.Errorf("%+v", got)
		}
	}
}

// TestStrangers neither waits for children that we had before the command nor
// ends them: a script may start something and then become us.
func TestStrangers(t *testing.T) {
	t.Parallel()
	t.Run("ends by itself", func(t *testing.T) {
		r := startFrom(t, exec.Command("sh", "-c", `sleep 1000 >/dev/null & echo $!; exec "$@"`, "sh", executablePath(t), "true"), []string{"COMMAND_ROLE=run"})
		stranger := r.pid()
		defer unix.Kill(stranger, unix.SIGKILL)
		if got := r.wait(); got.Code != 0 {
			t.Errorf("%+v", got)
		}
	})
	t.Run("is ended", func(t *testing.T) {
		r := startFrom(t, exec.Command("sh", "-c", `sleep 1000 >/dev/null & echo $!; exec "$@"`, "sh", executablePath(t), "bash", "-c", daemons), []string{"COMMAND_ROLE=run", "COMMAND_TTL=1500ms"})
		stranger := r.pid()
		defer unix.Kill(stranger, unix.SIGKILL)
		r.expect(20, "ready")
		r.order("stay")
		r.inTime(r.wait())
		if !spared(t, stranger) {
			t.Error("the stranger is dead")
		}
	})
}

func TestOrphanOfAStranger(t *testing.T) {
	system.SkipUnderQemu(t, noSubreaper)
	t.Parallel()
	// The command kills the stranger, and waits until the runner has adopted the stranger's child.
	const start = `mkfifo "$0"; (sleep 1000 & echo $! >"$0"; wait) >/dev/null & read orphan <"$0"; echo $orphan; exec "$@" $! $orphan`
	const command = `kill $0; while grep -q "^PPid:.$0$" /proc/$1/status; do :; done; echo ready; exec sleep 1000`
	r := startFrom(t, exec.Command("sh", "-c", start, t.TempDir()+"/fifo", executablePath(t), "sh", "-c", command), []string{"COMMAND_ROLE=run", "COMMAND_TTL=1500ms"})
	orphan := r.pid()
	defer func() { _ = unix.Kill(orphan, unix.SIGKILL) }()
	r.expect(1, "ready")
	r.order("stay")
	if r.wait(); !spared(t, orphan) {
		t.Error("the orphan is dead")
	}
}

// Work that keeps changing its process slips through every survey.
func TestForkingWorkBesideAStranger(t *testing.T) {
	t.Parallel()
	if !canAdopt() {
		t.Skip("this system has no subreapers")
	}
	const hop = `hop() { if [ $1 -gt 0 ]; then hop $(($1 - 1)) & else : >"$0"; fi; }; hop 400 >/dev/null 2>&1 3>&- 4>&- 5>&-`
	done := t.TempDir() + "/done"
	r := startFrom(t, exec.Command("sh", "-c", `sleep 1000 >/dev/null & echo $!; exec "$@"`, "sh", executablePath(t), "sh", "-c", hop, done), []string{"COMMAND_ROLE=run"})
	stranger := r.pid()
	defer func() { _ = unix.Kill(stranger, unix.SIGKILL) }()
	r.wait()
	if _, err := os.Stat(done); err != nil {
		t.Errorf("the run has ended before its work: %v", err)
	}
}

// TestNotStarted: what is over before it began is not started.
func TestNotStarted(t *testing.T) {
	c, err := Spec{Args: []string{"touch", t.TempDir() + "/started"}}.Resolve()
	if err != nil {
		t.Fatal(err)
	}
	over := &leaseHold{}
	over.ctx, over.end = contextEnded()
	if got := c.Run(t.Context(), over); !got.Lost || got.Err == nil || got.Code != 143 {
		t.Errorf("the hold has ended: %+v", got)
	}
	ctx, cancel := contextEnded()
	defer cancel()
	if got := c.Run(ctx, &leaseHold{ctx: t.Context()}); got.Lost || got.Err == nil || got.Code != 143 {
		t.Errorf("the context has ended: %+v", got)
	}
	ctx, cancel = context.WithCancel(t.Context())
	c.spec.Listening = cancel
	if got := c.Run(ctx, &leaseHold{ctx: t.Context()}); got.Lost || !errors.Is(got.Err, context.Canceled) || got.Code != 143 {
		t.Errorf("the context ends while signals are handed over: %+v", got)
	}
	ends := &leaseHold{}
	ends.ctx, c.spec.Listening = context.WithCancel(t.Context())
	if got := c.Run(t.Context(), ends); !got.Lost || !errors.Is(got.Err, errEnded) {
		t.Errorf("the hold ends while the start is prepared: %+v", got)
	}
	if _, err := os.Stat(c.argv[1]); err == nil {
		t.Error("it was started")
	}
}

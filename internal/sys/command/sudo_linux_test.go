package command

import (
	"os/exec"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/conchlock/conch/internal/testkit/longtest"
	"github.com/conchlock/conch/internal/testkit/system"
)

// asSudoer runs its arguments as an ordinary user who may use sudo. It needs a mount namespace, and
// an empty directory in $0.
const asSudoer = `cd "$0"
	printf '%s\n' root:x:0:0::/:/bin/sh job:x:4711:4711::/:/bin/sh >passwd
	printf '%s:*:1::::::\n' root job >shadow
	echo "127.0.0.1 localhost $(uname -n)" >hosts
	printf '%s\n' 'Defaults !syslog, env_keep += COMMAND_TEST' 'ALL ALL=(ALL) NOPASSWD: ALL' >sudoers
	chmod 440 sudoers
	for file in *; do mount --bind $file /etc/$file; done
	mount -t tmpfs none /run
	cd /
	exec 5<"$1" # The user may have no access to the program's directory.
	shift
	exec setpriv --reuid 4711 --regid 4711 --clear-groups /proc/self/fd/5 "$@"`

// startSudoer runs a script under the runner of an ordinary user. In the script, sh -c "$work" prints
// its number and waits.
func startSudoer(t *testing.T, script string, env ...string) *run {
	t.Helper()
	system.SkipUnderQemu(t, "it has no subreapers")
	command := func(program, script string) *exec.Cmd {
		return exec.Command("unshare", "--mount", "sh", "-ec", asSudoer, t.TempDir(), program, "sh", "-c", script)
	}
	if out, err := command("/usr/bin/env", "sudo -n true").CombinedOutput(); err != nil {
		t.Skipf("it needs root and sudo: %v: %s", err, out)
	}
	return startFrom(t, command(executablePath(t), script), append(env, "COMMAND_ROLE=run", "work=echo $$; exec sleep 1000"))
}

func TestSudoEndsProgramOfKilledRunner(t *testing.T) {
	t.Parallel()
	for name, script := range map[string]string{
		"command":     `exec sudo sh -c 'echo $$; echo $PPID; exec sleep 1000'`,
		"beside work": `sh -c "trap '' TERM; $work" & sudo sh -c "$work"; exit`,
		"two":         `sudo sh -c "$work" & sudo sh -c "$work"; exit`,
		"nested":      `sh -c "$work" & sudo sudo sh -c "$work"; exit`,
		"own group":   `sh -c "$work" & timeout 1h sudo sh -c "$work"; exit`,
	} {
		t.Run(name, func(t *testing.T) {
			r := startSudoer(t, script, "COMMAND_TTL=1m")
			first, second := r.pid(), r.pid()
			r.signal(unix.SIGKILL)
			dies(t, first)
			dies(t, second)
		})
	}
}

func TestSudoEndsProgramOfStoppedRunner(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	r := startSudoer(t, `exec sudo sh -c "$work"`, "COMMAND_TTL=3s")
	program := r.pid()
	r.signal(unix.SIGSTOP)
	dies(t, program)
	r.signal(unix.SIGCONT)
	if got := r.wait(); !got.Lost || len(got.Left) > 0 {
		t.Errorf("%+v", got)
	}
}

func TestSudoIsKilledIfProgramStays(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	r := startSudoer(t, `exec sudo sh -c "trap '' TERM; echo \$PPID; $work"`, "COMMAND_TTL=1m")
	sudo, program := r.pid(), r.pid()
	r.signal(unix.SIGKILL)
	dies(t, sudo)
	if err := unix.Kill(program, unix.SIGKILL); err != nil {
		t.Errorf("the program was to outlive sudo: %v", err)
	}
}

func TestSudoEndsProgramAtMaxTime(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	r := startSudoer(t, `exec sudo sh -c "$work"`, "COMMAND_MAX_TIME=3s")
	r.pid()
	if got := r.wait(); got.Code != 143 || len(got.Immune) > 0 {
		t.Errorf("%+v", got)
	}
}

func TestSudoDeadline(t *testing.T) {
	const now, grace = int64(time.Hour), 50 * ms
	for rest, want := range map[time.Duration]time.Duration{time.Minute: maxSudoWait, 300 * ms: 300 * ms, 0: grace, -time.Minute: grace} {
		j := job{Until: now + int64(rest), Grace: grace}
		if got := time.Duration(j.sudoDeadline(now) - now); got != want {
			t.Errorf("with %v left, sudo gets %v, want %v", rest, got, want)
		}
	}
	if got := time.Duration(job{}.sudoDeadline(now) - now); got != maxSudoWait {
		t.Errorf("without a lease, sudo gets %v", got)
	}
}

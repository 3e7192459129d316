package command

import (
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/conchlock/conch/internal/testkit/longtest"
	"github.com/conchlock/conch/internal/testkit/system"
)

// roleHide stands in for a program with a file capability: it cannot be traced. It prints its number,
// starts its arguments as a child, and waits to be killed.
func roleHide() int {
	if unix.Prctl(unix.PR_SET_DUMPABLE, 0, 0, 0, 0) != nil {
		return 1
	}
	fmt.Println(os.Getpid())
	if len(os.Args) > 1 {
		child := exec.Command(os.Args[1], os.Args[2:]...)
		child.Stdout = os.Stdout
		if child.Start() != nil {
			return 1
		}
	}
	for {
		_ = unix.Pause()
	}
}

// startHidden runs a script without privileges, under a /proc of its own with hidepid=2. In the script,
// $hide is roleHide. The runner's shell first runs before.
func startHidden(t *testing.T, before, script string, env ...string) *run {
	t.Helper()
	system.SkipUnderQemu(t, "it has no subreapers")
	// Before Linux 5.8, which also added this spelling, the option would change the machine's own /proc.
	const mount = "mount -t proc -o hidepid=invisible,gid=4711 proc /proc"
	if out, err := exec.Command("unshare", "--mount", "sh", "-c", mount+" && setpriv --version").CombinedOutput(); err != nil {
		t.Skipf("cannot mount /proc: %v: %s", err, out)
	}
	self := executablePath(t)
	cmd := exec.Command("unshare", "--mount", "sh", "-c", mount+` && exec setpriv --bounding-set -all --inh-caps -all "$@"`, "sh",
		"sh", "-c", before+` exec "$0" sh -c "$1"`, self, script)
	return startFrom(t, cmd, append(env, "COMMAND_ROLE=run", "hide=setpriv --pdeathsig clear env COMMAND_ROLE=hide "+self))
}

// awaitHandle waits until the keeper has a pidfd for a process.
func (r *run) awaitHandle(pid int) {
	r.t.Helper()
	eventually(r.t, "the keeper has noted the hidden process", func() bool {
		for _, child := range childrenOf(fmt.Sprint("/proc/", r.Process.Pid)) {
			if args, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", child)); !strings.HasSuffix(string(args), "\x00keeper\x00") {
				continue
			}
			for fd := range 32 {
				if info, _ := os.ReadFile(fmt.Sprintf("/proc/%d/fdinfo/%d", child, fd)); strings.Contains(string(info), fmt.Sprintf("\nPid:\t%d\n", pid)) {
					return true
				}
			}
		}
		return false
	})
}

func TestKeeperEndsHiddenProcesses(t *testing.T) {
	t.Parallel()
	for name, script := range map[string]string{
		"command":   "exec $hide $hide",
		"child":     "$hide $hide; exit",
		"own group": "timeout 1h $hide $hide; exit",
		"daemon":    "setsid -f $hide $hide",
	} {
		for _, s := range []unix.Signal{unix.SIGKILL, unix.SIGSTOP} {
			t.Run(name+"/"+unix.SignalName(s), func(t *testing.T) {
				if name != "command" {
					longtest.Skip(t)
				}
				t.Parallel()
				r := startHidden(t, "", script, "COMMAND_TTL=1s")
				parent, child := r.pid(), r.pid()
				r.awaitHandle(parent)
				r.signal(s)
				dies(t, parent)
				dies(t, child)
				if s == unix.SIGSTOP {
					r.signal(unix.SIGCONT)
					if got := r.wait(); !got.Lost {
						t.Errorf("%+v", got)
					}
				}
			})
		}
	}
}

func TestHiddenStrangerIsSpared(t *testing.T) {
	t.Parallel()
	const before = `mkfifo "$fifo"; $hide >"$fifo" 3>&- 4>&- & head -n 1 "$fifo";`
	r := startHidden(t, before, "exec $hide", "fifo="+t.TempDir()+"/fifo")
	stranger, command := r.pid(), r.pid()
	r.awaitHandle(command)
	children := childrenOf(fmt.Sprint("/proc/", r.Process.Pid))
	r.signal(unix.SIGKILL)
	for _, pid := range children { // The keeper is among them.
		if pid != stranger {
			dies(t, pid)
		}
	}
	if !spared(t, stranger) {
		t.Fatal("the stranger is dead")
	}
	_ = unix.Kill(stranger, unix.SIGKILL)
}

func TestWaitForHiddenProcess(t *testing.T) {
	t.Parallel()
	r := startHidden(t, "", "setsid -f $hide | head -n 1", "COMMAND_KILL_AFTER=1h")
	want := fmt.Sprintf("waiting for PID %d (name not visible), left in the background", r.pid())
	if got := r.warning(); !strings.HasPrefix(got, want) {
		t.Errorf("the warning is %q, want %q", got, want)
	}
	r.signal(unix.SIGTERM)
	r.wait()
}

// Without the kernel's lists of children, a survey finds no trace of a hidden process.
func TestWaitForUnknownProcess(t *testing.T) {
	var said []string
	r := runner{spec: Spec{Args: []string{"job"}, Warn: func(s string) { said = append(said, s) }}, tree: adopt(), warnAt: began}
	r.tree.close()
	r.tree.keeper = &r.keeper
	for now := began; !now.IsZero(); {
		now = r.attend(now)
	}
	if r.warnings.Wait(); len(said) != 1 || !strings.HasPrefix(said[0], "waiting for processes that are not visible") {
		t.Errorf("the warnings are %q", said)
	}
}

func TestHiddenGroups(t *testing.T) {
	const login, script = 5, 6
	got := pids(job{Session: login}.hiddenGroups([]process{
		{pid: 10, group: script, session: login, hidden: true}, // The caller is in that group, too.
		{pid: 20, group: 20, session: login},
		{pid: 21, group: 20, session: login, hidden: true},
		{pid: 31, group: 30, session: 30, hidden: true},
		{pid: 40, group: 40, session: 40},
	}))
	if want := []int{-20, -30}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

// The number of a hidden process proves nothing once that process has been reaped.
func TestHandleEndsWithProcess(t *testing.T) {
	cmd := exec.Command("true")
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	all := []process{{pid: cmd.Process.Pid, hidden: true}}
	var seen tracker
	seen.handles.addHidden(all)
	seen.update(job{}, all)
	before := len(seen.known)
	if _ = cmd.Wait(); len(seen.handles) == 0 {
		t.Skip("the kernel has no pidfds")
	}
	if seen.update(job{}, all); before != 1 || len(seen.known) != 0 {
		t.Errorf("the job has %d members before the process is reaped, and %d after", before, len(seen.known))
	}
}

func TestNameOfProcessStaysText(t *testing.T) {
	t.Parallel()
	r := startRun(t, nil, "sh", "-c", `setsid -f "$0" -c 'echo $$; sleep 1000; exit' | head -n 1`, shellNamed(t, "é\x1b[2J\n\u202e\xff"))
	want := fmt.Sprintf(`waiting for "é\x1b[2J\n\u202e\xff" (%d)`, r.pid())
	if got := r.warning(); !strings.HasPrefix(got, want) {
		t.Errorf("the warning is %q, want %q", got, want)
	}
	r.signal(unix.SIGTERM)
	r.wait()
}

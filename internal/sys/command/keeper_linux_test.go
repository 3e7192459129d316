package command

import (
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/conchlock/conch/internal/testkit/longtest"
)

// startRelatives starts one process of each kind that a job can have: in the command's group
// and outside, with a parent and without, without our environment as long as it has
// anything else. Each writes its number, and none cares for signals.
const startRelatives = `
	trap '' TERM INT HUP
	member='echo $$; exec sleep 1000'
	sh -c "$member" &
	env -i sh -c "$member" &
	(env -i sh -c "$member" &)
	setsid -f sh -c "$member"
	setsid sh -c "$member" &
	setsid sh -c "env -i setsid sh -c '$member' & $member" &
	`

// relatives waits for them, and sees to it that no failed test leaves them.
func (r *run) relatives() []int {
	var all []int
	for range 7 {
		pid := r.pid()
		r.t.Cleanup(func() {
			if r.t.Failed() {
				unix.Kill(pid, unix.SIGKILL)
			}
		})
		all = append(all, pid)
	}
	return all
}

// TestKilled: whoever kills us ends the whole job by that, also what the command has
// left behind, and nobody else.
func TestKilled(t *testing.T) {
	t.Parallel()
	for name, then := range map[string]string{"with its command": "exec sleep 1000", "after its command": "exit 0"} {
		t.Run(name, func(t *testing.T) {
			r := startFrom(t, exec.Command("sh", "-c", `sleep 1000 >/dev/null & echo $!; exec "$@"`, "sh", executablePath(t), "bash", "-c", startRelatives+then), []string{"COMMAND_ROLE=run"})
			stranger := r.pid()
			defer unix.Kill(stranger, unix.SIGKILL)
			r.relatives()
			if then == "exit 0" {
				r.warning() // so it knows
			}
			children := slices.DeleteFunc(processes(), func(p process) bool { return p.parent != r.Process.Pid || p.pid == stranger })
			r.Process.Kill()
			r.Wait()
			r.ended = true
			if rest, err := io.ReadAll(r.out); err != nil { // there is an end when all have ended
				t.Errorf("somebody lives: %v, after %.100q", err, rest)
			}
			for _, p := range children { // One of them is the keeper.
				awaitKeeper(t, p.pid)
			}
			if !spared(t, stranger) {
				t.Error("the stranger is dead")
			}
		})
	}
}

// TestKilledTogether: if the keeper is killed, too, the command itself dies all the same.
func TestKilledTogether(t *testing.T) {
	r := startRun(t, nil, "sh", "-c", "echo $$; exec sleep 1000")
	command := r.pid()
	keeper := r.keeper(command)
	unix.Kill(keeper, unix.SIGKILL)
	r.Process.Kill()
	r.Wait()
	r.ended = true
	eventually(t, "the command is dead", func() bool { return state(command) == 0 || state(command) == 'Z' })
}

// keeper returns the runner's other child.
func (r *run) keeper(command int) int { return keeperOf(r.t, r.Process.Pid, command) }

func keeperOf(t *testing.T, runner, command int) int {
	t.Helper()
	for _, p := range processes() {
		if p.parent == runner && p.pid != command {
			return p.pid
		}
	}
	t.Fatal("there is no keeper")
	return 0
}

// awaitKeeper waits until a keeper has ended. A keeper kills in rounds, so it may still kill
// another process after the whole job has died.
func awaitKeeper(t *testing.T, pid int) {
	t.Helper()
	eventually(t, "the keeper has ended", func() bool { return state(pid) == 0 || state(pid) == 'Z' })
}

// TestRunnerStopped: if we alone are stopped, the job ends with the lease. (That it does
// so in time is what TestKeeperTold is about.)
func TestRunnerStopped(t *testing.T) {
	t.Parallel()
	r := startRun(t, []string{"COMMAND_TTL=1s"}, "bash", "-c", startRelatives+"echo $$; exec sleep 1000")
	job := append(r.relatives(), r.pid())
	r.signal(unix.SIGSTOP)
	for _, pid := range job {
		eventually(t, "everybody is dead", func() bool { return state(pid) == 0 || state(pid) == 'Z' })
	}
	r.signal(unix.SIGCONT)
	if got := r.wait(); got.Code != 137 || !got.Lost {
		t.Errorf("%+v", got)
	}
}

// A job of which the keeper has killed a part has not run to its end, although its command has.
func TestRunnerStoppedAfterCommand(t *testing.T) {
	t.Parallel()
	r := startRun(t, []string{"COMMAND_TTL=1s"}, "sh", "-c", "sleep 1000 & echo $!; kill -STOP $PPID")
	worker := r.pid()
	eventually(t, "the worker is dead", func() bool { return state(worker) == 0 || state(worker) == 'Z' })
	r.signal(unix.SIGCONT)
	if got := r.wait(); !got.Lost {
		t.Errorf("%+v", got)
	}
}

func init() { //nolint:gochecknoinits // Only during initialization is the goroutine sure to be on the main thread.
	if os.Getenv("COMMAND_ROLE") == "end the main thread" {
		_, _, _ = unix.Syscall(unix.SYS_EXIT, 0, 0, 0) // The other threads of the runtime remain.
	}
}

// A process whose main thread has ended looks like a zombie, but its other threads still work.
func TestWithoutMainThread(t *testing.T) {
	t.Parallel()
	const worker = `echo $$; COMMAND_ROLE="end the main thread" exec "$0"`
	r := startRun(t, []string{"COMMAND_TTL=1s"}, "setsid", "-f", "sh", "-c", worker, executablePath(t))
	pid := r.pid()
	t.Cleanup(func() {
		if t.Failed() {
			_ = unix.Kill(pid, unix.SIGKILL)
		}
	})
	eventually(t, "the main thread has ended", func() bool { return state(pid) == 'Z' })
	if err := unix.Kill(pid, unix.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	eventually(t, "the worker counts as stopped", func() bool {
		return slices.ContainsFunc(processes(), func(p process) bool { return p.pid == pid && p.stopped && !p.dead })
	})
	r.signal(unix.SIGSTOP)
	eventually(t, "the keeper has killed the other threads", func() bool {
		threads, _ := os.ReadDir(fmt.Sprintf("/proc/%d/task", pid))
		return len(threads) <= 1
	})
	r.signal(unix.SIGCONT)
	if got := r.wait(); !got.Lost {
		t.Errorf("%+v", got)
	}
}

// The time that a dead keeper was last told does not make a later kill its work.
func TestKillAfterDeadKeeper(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	fifo := t.TempDir() + "/fifo"
	if err := unix.Mkfifo(fifo, 0o600); err != nil {
		t.Fatal(err)
	}
	const script = `echo $$; read -r _ <"$0"; sleep 2; sleep 1000 & echo $!` // The command outlasts a lease.
	r := startRun(t, []string{"COMMAND_TTL=2s"}, "sh", "-c", script, fifo)
	command := r.pid()
	if err := unix.Kill(r.keeper(command), unix.SIGKILL); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(fifo, []byte("\n"), 0); err != nil {
		t.Fatal(err)
	}
	worker := r.pid()
	eventually(t, "another keeper has started", func() bool {
		return slices.ContainsFunc(processes(), func(p process) bool {
			return p.parent == r.Process.Pid && p.pid != command && p.pid != worker
		})
	})
	if err := unix.Kill(worker, unix.SIGKILL); err != nil {
		t.Fatal(err)
	}
	if got := r.wait(); got.Code != 0 || got.Lost {
		t.Errorf("%+v", got)
	}
}

// TestKeeperStopped: a keeper that somebody stops or kills changes nothing for the job.
func TestKeeperStopped(t *testing.T) {
	for _, sig := range []unix.Signal{unix.SIGSTOP, unix.SIGKILL} {
		r := startRun(t, []string{"COMMAND_TTL=1s"}, "sh", "-c", "echo $$; exec sleep 1000")
		keeper := r.keeper(r.pid())
		if err := unix.Kill(keeper, sig); err != nil {
			t.Fatal(err)
		}
		again := 0 // how often it was seen as it must be, since it takes a moment to stop
		eventually(t, "it has been dealt with", func() bool {
			if s := state(keeper); s == 'T' || (s == 0) != (sig == unix.SIGKILL) {
				again = 0
			}
			again++
			return again > 20
		})
		r.signal(unix.SIGTERM)
		if got := r.wait(); got.Code != 143 || got.Lost {
			t.Errorf("%v: %+v", sig, got)
		}
	}
}

// TestKeeperTold: a keeper kills later than we would, and before the lease ends.
// It is told again long before, and not each time we look.
func TestKeeperTold(t *testing.T) {
	told, news := pipe(t)
	k := keeper{pid: 1, news: news}
	lines := json.NewDecoder(told)
	for _, rest := range []time.Duration{10 * time.Second, time.Second, 100 * ms} {
		before, now := monotonic(), time.Now()
		margin := min(maxMargin, rest/10)
		k.again = time.Time{}
		again := k.tell(now, now.Add(rest), margin)
		after := monotonic()
		var got job
		if err := lines.Decode(&got); err != nil {
			t.Fatal(err)
		}
		if least, most := before-(after-before)+int64(rest-margin), after+int64(rest-margin/2); got.Until < least || got.Until > most {
			t.Errorf("%v are left, and it kills after %v", rest, time.Duration(got.Until-before))
		}
		if got.Grace <= 0 || got.Grace >= margin/2 {
			t.Errorf("the lease ends %v after the kill, and sudo gets %v", margin/2, got.Grace)
		}
		if until := again.Sub(now); until > rest/2 || until < rest/5 {
			t.Errorf("%v are left, and it is told again after %v", rest, until)
		}
		if k.tell(now.Add(rest/10), now.Add(rest), margin) != again {
			t.Error("it is told each time")
		}
	}
	k.again = time.Time{}
	k.tell(time.Now().Add(-time.Minute), time.Now().Add(time.Second), 0)
	var got job
	if err := lines.Decode(&got); err != nil || got.Until > monotonic()+int64(time.Second) {
		t.Errorf("after a stall, the keeper kills later than the lease ends: %+v, %v", got, err)
	}
	k.again, got = time.Time{}, job{}
	k.tell(time.Now(), time.Time{}, 0)
	if err := lines.Decode(&got); err != nil || got.Until != 0 {
		t.Errorf("without a lease: %+v, %v", got, err)
	}
}

// The keeper kills in the last moments before its time, even if its timers run a tenth slow.
func TestKeeperWait(t *testing.T) {
	for _, rest := range []time.Duration{0, 3 * ms, 100 * ms, time.Second, time.Hour} {
		now := int64(time.Minute)
		j := job{Until: now + int64(rest)}
		for j.wait(now) > 0 {
			now += int64(j.wait(now)) * 10 / 9
		}
		if early := time.Duration(j.Until - now); early < 0 || early > 2*ms {
			t.Errorf("with %v left, the keeper kills %v early", rest, early)
		}
	}
}

// A runner can stall at any time, so the keeper needs each deadline at once, however long the lease is.
func TestKeeperHearsOfRenewal(t *testing.T) {
	t.Parallel()
	path := t.TempDir() + "/news"
	r := startRun(t, []string{"COMMAND_TTL=1h", "COMMAND_NEWS=" + path}, "sleep", "1000")
	for ttl := time.Hour; ttl <= 3*time.Hour; ttl += time.Hour {
		eventually(t, "the keeper knows the deadline", func() bool {
			var j job
			news, _ := os.ReadFile(path)
			return json.Unmarshal(news, &j) == nil && j.Group != 0 && time.Duration(j.Until-monotonic()) > ttl-time.Minute
		})
		r.order("extend")
	}
	r.signal(unix.SIGTERM)
	r.wait()
}

// TestSlowTimers: the job ends with its lease, though the timers run at a quarter of the
// speed of the clock that the lease goes by.
func TestSlowTimers(t *testing.T) {
	t.Parallel()
	r := startRun(t, []string{"COMMAND_TTL=8s", "COMMAND_KILL_AFTER=0s", "COMMAND_RATE=4"}, "sh", "-c", stubborn)
	r.expect(1, "ready")
	r.order("stay")
	if rep := r.wait(); !rep.Lost || rep.Spare < -8*time.Second { // it would be 23 s late
		t.Errorf("%+v", rep)
	}
}

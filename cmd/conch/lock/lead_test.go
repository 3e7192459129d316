//go:build unix

package lock

import (
	"bufio"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/conchlock/conch/cmd/conch/conchtest"
	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/internal/sys/backoff"
	"github.com/conchlock/conch/internal/sys/label"
	"github.com/conchlock/conch/internal/testkit/child"
	"github.com/conchlock/conch/internal/testkit/longtest"
	"github.com/conchlock/conch/internal/testkit/system"
)

func TestLeadPause(t *testing.T) {
	t.Parallel()
	pauses := backoff.Backoff{Min: leadPauseMin, Max: leadPauseMax}
	for _, want := range []float64{1, 2, 4, 8, 16, 32, 60, 60} {
		if last := leadPause(&pauses, time.Second); last.Seconds() != want {
			t.Errorf("a pause of %s, want %v s", last, want)
		}
	}
	if got := leadPause(&pauses, time.Hour); got != leadPauseMin {
		t.Errorf("after a command that ran for long: %s", got)
	}
}

// The lead passes on when a command has ended, whatever its exit code; one at a time runs.
func TestLeadPassesOn(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	_, addr := conchtest.Alone(t)
	log := filepath.Join(t.TempDir(), "log")
	var all []*child.Process
	for _, name := range []string{"one", "two"} {
		all = append(all, conchtest.Start(t, addr, "elect", "x", "--shell", "--", "echo "+name+" begins >>"+log+"; echo "+name+" ends >>"+log+"; exit 3"))
	}
	conchtest.Wait(t, "both to lead twice", func() bool {
		text, _ := os.ReadFile(log)
		return strings.Count(string(text), "one ends") >= 2 && strings.Count(string(text), "two ends") >= 2
	})
	for _, r := range all {
		signalRun(t, r, syscall.SIGTERM)
		if code := r.Wait(); code != 128+int(syscall.SIGTERM) && code != 3 { // it may come while the command runs
			t.Errorf("exit %d\n%s", code, r.Err.String())
		}
		if text := r.Err.String(); !strings.Contains(text, "has ended with exit code 3; this machine is a candidate again in 1s") {
			t.Errorf("it says %s", text)
		}
	}
	text, err := os.ReadFile(log)
	if err != nil {
		t.Fatal(err)
	}
	lines := strings.Fields(strings.ReplaceAll(string(text), " ", "-"))
	for i := 0; i+1 < len(lines); i += 2 {
		if strings.TrimSuffix(lines[i], "-begins") != strings.TrimSuffix(lines[i+1], "-ends") {
			t.Fatalf("two run at a time: %s", lines)
		}
	}
}

// Whoever wants to run something once in a new cluster hears why nothing happens.
func TestOnceWithoutVoter(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	r := child.Start(t, child.Self("lock", "x", "--once", "k", "--wait", "10s", "--addr", conchtest.TwoOfThree(t), "--", "true"))
	if line := r.ErrLine(); !strings.Contains(line, `cannot tell whether "k" has already run`) {
		t.Errorf("it says %q", line)
	}
	r.Wait()
}

// A command does not wait until the leader's note is confirmed: in a new cluster that takes
// all voters.
func TestLeadBeforeNote(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	addr := conchtest.TwoOfThree(t)
	leads := filepath.Join(t.TempDir(), "leads")
	r := conchtest.Start(t, addr, "lead", "x", "--note", "here", "--", "sh", "-c", "touch "+leads+"; exec sleep 1000")
	conchtest.Wait(t, "the command to begin", func() bool { _, err := os.Stat(leads); return err == nil })
	signalRun(t, r, syscall.SIGTERM)
	if code := r.Wait(); code != 128+int(syscall.SIGTERM) {
		t.Errorf("exit %d\n%s", code, r.Err.String())
	}
}

// Others see who leads. A signal ends the command first, and then conch lead with its code.
func TestLeader(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	_, addr := conchtest.Alone(t)
	if code, _, stderr := runConch(t, "leader", "x", "--addr", addr); code != exit.False || !strings.Contains(stderr, "nobody holds it") {
		t.Errorf("before: exit %d, %s", code, stderr)
	}
	begun := filepath.Join(t.TempDir(), "begun")
	r := conchtest.Start(t, addr, "lead", "x", "--label", "the scheduler", "--note", "at 10.0.0.1:80\a", "--shell", "--", "trap 'exit 7' TERM; touch "+begun+"; while :; do sleep 0.1; done")
	conchtest.Wait(t, "the command", func() bool {
		_, err := os.Stat(begun)
		return err == nil
	})
	conchtest.Wait(t, "the leader and its note", func() bool {
		_, stdout, _ := runConch(t, "leader", "x", "--addr", addr)
		return strings.Contains(stdout, "x: the scheduler on "+label.Host()+" has led since 20") && strings.Contains(stdout, `, through peer a: "at 10.0.0.1:80\a"`)
	})
	if _, stdout, _ := runConch(t, "leader", "x", "--addr", addr, "--json"); !strings.Contains(stdout, `"label":"the scheduler"`) {
		t.Errorf("as JSON: %s", stdout)
	}
	signalRun(t, r, syscall.SIGTERM)
	if code := r.Wait(); code != 7 {
		t.Errorf("exit %d\n%s", code, r.Err.String())
	}
	for line, want := range map[string]string{
		"leader x -- ./serve --fast": "conch lead x -- ./serve --fast\n",
		"leader x ./serve":           "conch lead x -- ./serve\n",
		"leader":                     "name a lock",
		"leader --":                  "name a lock",
		"lead x":                     "as in: conch lead x -- CMD",
	} {
		conchtest.Refuses(t, program(), line, exit.Misused, want)
	}
}

// At boot, conch lead may start a moment before its peer.
func TestLeadWaitsForPeer(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	dir := system.ShortDir(t)
	alone := conchtest.Start(t, "unix:"+filepath.Join(dir, "never"), "lead", "x", "--", "true")

	socket := filepath.Join(dir, "soon")
	early := exec.CommandContext(t.Context(), os.Args[0], "lead", "x", "--addr", "unix:"+socket, "--", "sh", "-c", "kill $PPID; exec sleep 1000")
	pipe, err := early.StderrPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := early.Start(); err != nil {
		t.Fatal(err)
	}
	said := bufio.NewReader(pipe)
	if line, err := said.ReadString('\n'); !strings.Contains(line, "waiting up to 8s") {
		t.Fatalf("without a peer it says %q, %v", line, err)
	}
	conchtest.Alone(t, "--socket", socket)
	if line, err := said.ReadString('\n'); !strings.Contains(line, "this machine leads x") {
		t.Errorf("with a peer it says %q, %v", line, err)
	}
	_ = early.Wait() // Its command has sent it SIGTERM.

	if code := alone.Wait(); code != exit.NoPeer || strings.Count(alone.Err.String(), "waiting up to") != 1 {
		t.Errorf("if no peer comes: exit code %d\n%s", code, alone.Err.String())
	}
}

//go:build unix

package cron

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/client"
	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/cmd/conch/show"
	"github.com/conchlock/conch/internal/rpc/local"
	"github.com/conchlock/conch/internal/testkit/child"
	"github.com/conchlock/conch/internal/testkit/longtest"
	"github.com/conchlock/conch/internal/testkit/system"
	"github.com/conchlock/conch/internal/text/cronname"
	"github.com/conchlock/conch/view"
)

// machine is a real peer, and a directory for a crontab.
type machine struct {
	t      testing.TB
	dir    string
	peer   *child.Process
	client *client.Client
}

func newMachine(t testing.TB, name string, setup ...string) *machine {
	m := &machine{t: t, dir: system.ShortDir(t)}
	state := filepath.Join(m.dir, "s")
	m.peer = child.Start(t, child.Self(append(setup, "--name", name, "--dir", state, "--log-level", "error")...))
	m.peer.Await(name + " listens on")
	var err error
	m.client, err = client.New(client.Config{Addr: local.UnixPrefix + filepath.Join(state, local.SocketName)})
	m.must(err)
	t.Cleanup(func() { _ = m.client.Close() })
	return m
}

// withMissedRuns returns a machine whose crontab has just missed the time DUE, so no test waits for a minute.
func withMissedRuns(t *testing.T, lines ...string) *machine {
	t.Parallel()
	m, now := newMachine(t, "a", "init", "--local", "--ttl", "1m"), time.Now().UTC().Truncate(time.Minute)
	m.write(strings.ReplaceAll(strings.Join(lines, "\n"), "DUE", now.Format("4 15 * * *")))
	note := cronname.Note{Minute: now.Add(-time.Minute), Version: "earlier"}
	m.must(m.client.SetNote(t.Context(), "shop/crontab", 0, note.Encode(), conch.Request{By: "operator"}))
	return m
}

func (m *machine) must(err error) {
	m.t.Helper()
	if err != nil {
		m.t.Fatal(err)
	}
}

func (m *machine) write(text string) {
	m.must(os.WriteFile(filepath.Join(m.dir, "tab"), []byte("CRON_TZ=UTC\n"+text+"\n"), 0o600))
}

func (m *machine) conch(line string, env ...string) *child.Process {
	cmd := child.Self(strings.Fields(line)...)
	cmd.Dir = m.dir
	return child.Start(m.t, cmd, append(env, "CONCH_ADDR=unix:s/"+local.SocketName)...) // HOME= must not break this path.
}

func (m *machine) shell(script string, args ...string) *child.Process {
	cmd := exec.Command("sh", append([]string{"-c", script, "sh"}, args...)...)
	cmd.Dir = m.dir
	return child.Start(m.t, cmd)
}

// await returns when a job has a state.
func (m *machine) await(name string, want view.JobState) {
	ctx, cancel := context.WithTimeout(m.t.Context(), time.Minute)
	defer cancel()
	for range time.Tick(20 * time.Millisecond) {
		list, err := m.client.Jobs(ctx, name)
		m.must(err)
		if len(list.Jobs) == 1 && list.Jobs[0].State == want {
			return
		}
	}
}

func (m *machine) expect(name string, want view.JobState) {
	m.t.Helper()
	if list, err := m.client.Jobs(m.t.Context(), name); err != nil || len(list.Jobs) != 1 || list.Jobs[0].State != want {
		m.t.Errorf("%s is not %s: %+v, %v", name, want, list, err)
	}
}

func TestStopLetsRunsFinish(t *testing.T) {
	m := withMissedRuns(t,
		"# conch: slow", "DUE mkfifo go; echo waiting >/dev/stderr; cat go",
		"# conch: again --attempts 2 --retry-after 1h", "DUE exit 3")
	runner := m.conch("cron shop tab --drain 2h")
	runner.Await("shop/slow: waiting")
	runner.Await("shop/again: conch: after ")
	for range 2 {
		m.must(runner.Process.Signal(syscall.SIGTERM))
		runner.Await("conch: stopping")
	}
	m.must(os.WriteFile(filepath.Join(m.dir, "go"), []byte("finished"), 0))
	runner.Exits(0)
	runner.Await("shop/slow: finished\n")
	m.expect("shop/slow", view.JobOK)
	m.expect("shop/again", view.JobFailed)
}

func TestStoppedRunsFail(t *testing.T) {
	for drain, signal := range map[string]syscall.Signal{"0s": syscall.SIGTERM, "1h": syscall.SIGQUIT} {
		t.Run(drain, func(t *testing.T) {
			const line = "DUE trap 'echo stopped; exit 0' TERM; echo ready; while :; do sleep 1; done"
			m := withMissedRuns(t, "# conch: dump", line, "# conch: bare --overlap", line)
			runner := m.conch("cron shop tab --drain " + drain)
			runner.Await("shop/dump: ready")
			runner.Await("shop/bare: ready")
			m.must(runner.Process.Signal(signal))
			runner.Exits(0)
			runner.Await("shop/bare: stopped")
			runner.Await(", conch cron was stopped, and has ended the run")
			m.expect("shop/dump", view.JobFailed)
			m.expectReason("shop/dump", "conch cron was stopped")
		})
	}
}

func TestStrangersSignalIsNotBlamedOnTheRunner(t *testing.T) {
	longtest.Skip(t)
	m := withMissedRuns(t, "# conch: dump", "DUE kill $PPID; sleep 1000")
	m.conch("cron shop tab").Await("shop/dump: conch: after")
	m.expectReason("shop/dump", "ended by signal 15")
}

// expectReason demands that a job's record quotes a text.
func (m *machine) expectReason(name, want string) {
	m.t.Helper()
	list, err := m.client.Jobs(m.t.Context(), name)
	m.must(err)
	record, err := json.Marshal(list.Jobs)
	m.must(err)
	if !strings.Contains(string(record), want) {
		m.t.Errorf("the record of %s lacks %q: %s", name, want, record)
	}
}

// The clean-up takes longer than --kill-after.
func TestStopGivesALineTimeToCleanUp(t *testing.T) {
	longtest.Skip(t)
	const line = `DUE sh -c 'trap "sleep 7 && echo clean; exit" TERM; echo ready; while :; do sleep 1; done' && echo next""step`
	m := withMissedRuns(t, "# conch: locked", line, "# conch: bare --overlap", line)
	runner := m.conch("cron shop tab --drain 0")
	runner.Await("shop/locked: ready")
	runner.Await("shop/bare: ready")
	m.stop(runner)

	runner.Await("shop/locked: clean")
	runner.Await("shop/bare: clean")
	if strings.Contains(runner.Printed(), "nextstep") {
		t.Errorf("a line has gone on after the stop:\n%s", runner.Printed())
	}
}

func TestLineHasNoTwin(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("the test reads /proc")
	}
	m := withMissedRuns(t, "# conch: orders", `DUE tr '\0' ' ' </proc/$PPID/cmdline; echo .`)
	m.conch("cron shop tab").Await("shop/orders: " + os.Args[0] + " lock-line .\n")
	m.conch("cron shop tab --rerun orders --force").Expect(os.Args[0] + " lock-line .")
}

func TestEventsAndRerun(t *testing.T) {
	m := withMissedRuns(t, "DB=orders", "HOME=/", "# conch: report", "DUE echo $DB $PWD; exit $CODE")
	runner := m.conch("cron shop tab --json", "CODE=3")
	runner.Await(`"code":3`)
	m.must(runner.Process.Signal(syscall.SIGTERM))
	runner.Exits(0)
	var kinds []string
	for line := range strings.Lines(runner.Err.String()) {
		var e show.Event
		m.must(json.Unmarshal([]byte(line), &e))
		kinds = append(kinds, e.Kind)
	}
	if want := strings.Fields("loaded standby active due acquired output ended stopping exit"); !slices.Equal(kinds, want) {
		t.Errorf("want the events %v:\n%s", want, runner.Printed())
	}
	for _, c := range []struct {
		name, verdict string
		code          int
	}{
		{"report", "has failed: the command has ended with exit code 4", 4},
		{"shop/report", "has succeeded", 0},
	} {
		rerun := m.conch("cron shop tab --rerun "+c.name, fmt.Sprint("CODE=", c.code))
		rerun.Expect("orders /")
		rerun.Exits(c.code)
		if !strings.HasSuffix(rerun.Err.String(), " of shop/report "+c.verdict+"\n") {
			t.Errorf("the rerun does not end with %q:\n%s", c.verdict, &rerun.Err)
		}
	}
	m.conch("cron shop tab --rerun report", "CODE=5").Exits(0)
	m.conch("cron shop tab --rerun report --force", "CODE=5").Exits(5)
	m.conch("cron shop tab --rerun other").Exits(exit.Misused)
}

func TestFailedStartIsReported(t *testing.T) {
	m := withMissedRuns(t, "# conch: short --lease 1m", "DUE true") // The cluster's TTL needs a longer lease.
	m.conch("cron shop tab").Await("shop/short: conch: warning: conch lock has failed")
}

func TestMissingHomeIsNamed(t *testing.T) {
	m := withMissedRuns(t, "HOME=~", "# conch: report", "DUE true")
	for _, flags := range []string{"--check", "--rerun report", ""} {
		m.conch("cron shop tab " + flags).Await("cannot enter the HOME of line 4")
	}
}

func TestRunnerWaitsForItsPeer(t *testing.T) {
	m := withMissedRuns(t, "DUE true")
	m.peer.Kill()
	runner := m.conch("cron shop tab --json", "CONCH_CREDENTIAL=")
	runner.Await(`"message":"an environment variable is empty`)
	runner.Await(`"message":"waiting for a peer`)
	m.must(runner.Process.Signal(syscall.SIGTERM))
	runner.Exits(0)
}

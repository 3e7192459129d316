//go:build unix

package cron

import (
	"encoding/json"
	"os"
	"path/filepath"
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
			m.expect("shop/dump", view.JobFailed)
		})
	}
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
	m.conch("cron shop tab --rerun report", "CODE=4").Exits(4)
	rerun := m.conch("cron shop tab --rerun shop/report", "CODE=0")
	rerun.Expect("orders /")
	rerun.Exits(0)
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

package upgrade

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"

	"github.com/conchlock/conch/internal/lab/loopback"
	"github.com/conchlock/conch/internal/rpc/fault"
	"github.com/conchlock/conch/internal/testkit/child"
	"github.com/conchlock/conch/internal/testkit/proxy"
	"github.com/conchlock/conch/internal/testkit/system"
	conchv1 "github.com/conchlock/conch/proto/conch/v1"
	"github.com/conchlock/conch/view"
)

// checkStatus expects a healthy cluster. A previous peer knows the state file of a voter only if that
// voter's presence sets checked.
func checkStatus(t *testing.T, r *release, m *machine) {
	r.run(t, m.env(), "status", "--check")

	status := ask[struct{ Health view.Health }](t, r, m.env(), "peers")
	if len(status.Health.Voters) != 3 {
		t.Errorf("the voters are %+v, want three", status.Health.Voters)
	}
	for _, v := range status.Health.Voters {
		if v.StateFile != view.StateFileKept {
			t.Errorf("the state file of %s is %q, want %q", v.Name, v.StateFile, view.StateFileKept)
		}
	}
}

// checkJobs expects the states of the jobs, and the numbers of their runs.
func checkJobs(t *testing.T, r *release, m *machine, runs int) {
	if j := jobAt(t, r, m, pausedJob); j.State != view.JobPaused || j.Runs != 1 {
		t.Errorf("the paused job is %s after %d runs, want 1 run", j.State, j.Runs)
	}
	if j := jobAt(t, r, m, busyJob); j.State != view.JobOK || j.Runs != runs {
		t.Errorf("the busy job is %s after %d runs, want %d runs", j.State, j.Runs, runs)
	}
}

// jobAt returns a job, about which there must be no warning.
func jobAt(t *testing.T, r *release, m *machine, name string) view.Job {
	t.Helper()
	list := ask[view.Jobs](t, r, m.env(), "jobs", name)
	if len(list.Jobs) != 1 {
		t.Fatalf("the jobs that begin with %q are %+v, want one", name, list.Jobs)
	}

	j := list.Jobs[0]
	if j.Warning != "" {
		t.Errorf("%s has a warning: %s", name, j.Warning)
	}
	return j
}

// checkBeside lets one release do an operator's tasks at a peer of the other release.
func checkBeside(t *testing.T, r *release, m *machine) {
	t.Run("open", func(t *testing.T) { checkOpen(t, r, m) })
	t.Run("restore", func(t *testing.T) { checkRestore(t, r, m) })
	t.Run("credential", func(t *testing.T) { checkCredential(t, r, m) })
	t.Run("join", func(t *testing.T) { checkJoin(t, r, m) })
	t.Run("crontab", func(t *testing.T) { checkCrontab(t, r, m) })
}

// checkOpen expects both clients to set punctual and moves. Without them, a previous peer grants locks to
// a frozen client, and does not wait for a client's tickets when it stops. Neither shows reliably in a test.
func checkOpen(t *testing.T, r *release, m *machine) {
	for _, c := range []client{{r, false}, {r, true}} {
		listener, err := net.Listen("unix", filepath.Join(system.ShortDir(t), "proxy.sock"))
		check(t, err)
		var sent child.Output
		recorder := proxy.New(listener, proxy.Config{
			Dial:      func() (net.Conn, error) { return net.Dial("unix", m.socket) },
			Intercept: func(_, server net.Conn) io.Writer { return io.MultiWriter(&sent, server) },
		})
		t.Cleanup(recorder.Close)
		c.do(t, []string{"CONCH_ADDR=unix:" + recorder.Addr()}, hold, "recorded").Finish()

		unmarshal := proto.Unmarshal
		if c.python {
			unmarshal = protojson.Unmarshal
		}
		var open conchv1.OpenRequest
		check(t, unmarshal(requestOf(t, sent.Bytes(), "/conch.v1.Locks/Open"), &open))
		if !open.GetPunctual() || !open.GetMoves() {
			t.Errorf("%s opens its session with %v, want punctual and moves", c, &open)
		}
	}
}

// requestOf returns the first request for a method in the frames of package mux.
func requestOf(t *testing.T, frames []byte, method string) []byte {
	const head = 1 + 8 + 1 // the kind, the number of the call, and the length of the method's name
	before, after, found := bytes.Cut(frames, []byte(method))
	if !found {
		t.Fatalf("the client has not called %s: %q", method, frames)
	}
	length := int(binary.BigEndian.Uint32(before[len(before)-head-4:]))
	return after[:length-head-len(method)]
}

// checkRuns runs a job with each client at a current peer, and reads the record at a previous one. The
// command writes that record itself, whereas the peer writes it for Python.
func checkRuns(t *testing.T, clients []client, current, previous *machine) {
	for _, c := range clients {
		name := "run by " + c.String()
		c.do(t, current.env(), limited, name, "only").Finish()
		if j := jobAt(t, previous.release, previous, name); j.State != view.JobOK {
			t.Errorf("%s is %s, want %s", name, j.State, view.JobOK)
		}
	}
}

// checkRestore restores a backup that has a pause.
func checkRestore(t *testing.T, r *release, m *machine) {
	backup := filepath.Join(t.TempDir(), "backup")
	m.release.run(t, m.env(), "backup", backup)
	r.run(t, m.env(), "restore", backup)
	exits(t, client{release: r}.do(t, m.env(), job, pausedJob, "after the restore"), exitNotAcquired)
}

// checkCredential creates, uses and revokes a limited credential.
func checkCredential(t *testing.T, r *release, m *machine) {
	credential := r.run(t, m.env(), "invite", "--client", "billing", "--rights", "take", "--locks", "bill-*", "--via", m.serve)
	env := []string{"CONCH_CREDENTIAL_FILE=" + write(t, credential), "CONCH_ADDR=" + m.serve}
	c := client{release: r}
	c.do(t, env, hold, "bill-1").Finish()
	exits(t, c.do(t, env, hold, "payroll"), exitDenied)

	revoked := ask[view.Revoked](t, r, m.env(), "invite", "--revoke", "billing")
	if revoked.Version == 0 || revoked.CAExposed {
		t.Errorf("the revocation is %+v, want a version and no exposed CA", revoked)
	}
	exits(t, c.do(t, env, hold, "bill-1"), exitDenied)
}

// checkJoin lets a machine join the marked cluster.
func checkJoin(t *testing.T, r *release, m *machine) {
	addrs, err := loopback.Free(2)
	check(t, err)
	invitation := write(t, m.release.run(t, m.env(), "invite"))
	dir := filepath.Join(system.ShortDir(t), "d")
	joiner := &machine{name: r.name, socket: filepath.Join(dir, "conch.sock")}
	joiner.args = []string{
		"join", "--invitation-file", invitation, "--via", m.addr, "--no-vote",
		"--name", joiner.name, "--dir", dir, "--advertise", addrs[0], "--serve", addrs[1],
	}

	joiner.start(t, r)
	joiner.await(t, "survives 1 failure", "status")
	client{release: r}.do(t, joiner.env(), hold, "at the joiner").Finish()

	r.run(t, m.env(), "remove", joiner.name)
}

// checkCrontab lets a runner declare a job, and retire it.
func checkCrontab(t *testing.T, r *release, m *machine) {
	const line = "# conch: %s\n0 0 29 2 * true\n"
	name := "crontab-" + r.name
	stays, goes := fmt.Sprintf(line, "stays"), fmt.Sprintf(line, "goes")
	runUntil := func(crontab, words string) {
		runner := r.start(t, m.env(), "cron", name, write(t, crontab))
		m.await(t, words, "jobs", name+"/goes", "--json")
		check(t, runner.Process.Signal(syscall.SIGTERM))
		runner.Exits(0)
		if strings.Contains(runner.Printed(), "upgrade") {
			t.Errorf("the runner asks for an upgrade:\n%s", runner.Printed())
		}
	}

	runUntil(stays+goes, name+"/goes")
	runUntil(stays, string(view.JobRetired))
	if j := jobAt(t, r, m, name+"/goes"); j.State != view.JobRetired || j.Schedule != "none" {
		t.Errorf("the removed job is %s with the schedule %q", j.State, j.Schedule)
	}
	r.run(t, m.env(), "jobs", name+"/goes", "--check")
}

// checkWords expects the words by which the previous clients recognize two refusals of a peer.
func checkWords(t *testing.T, previous *release) {
	for file, words := range map[string]string{
		"internal/rpc/fault/texts.go":             fault.WrongHost,
		"clients/python/src/conch/_wire/_link.py": fault.ErrNoConnection.Error(),
	} {
		source, err := os.ReadFile(filepath.Join(previous.source, file))
		check(t, err)
		if !slices.Contains(strings.Split(string(source), `"`), words) {
			t.Errorf("%s of the previous release does not know the words %q", file, words)
		}
	}
}

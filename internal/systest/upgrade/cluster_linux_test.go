package upgrade

import (
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/conchlock/conch/internal/lab/loopback"
	"github.com/conchlock/conch/internal/testkit/child"
	"github.com/conchlock/conch/internal/testkit/system"
)

// ttl is long enough for a peer to restart on a busy machine, while its clients keep their holds.
const ttl = 10 * time.Second

// A machine is a voter whose release changes. Its processes belong to the test that has founded the cluster.
type machine struct {
	name   string
	socket string
	addr   string // for other peers
	serve  string // for remote clients
	args   []string

	release *release
	peer    *child.Process
}

// env selects the machine's peer.
func (m *machine) env() []string { return []string{"CONCH_ADDR=unix:" + m.socket} }

func (m *machine) start(t *testing.T, r *release) {
	peer := r.start(t, nil, m.args...)
	m.release, m.peer = r, peer
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("the log of %s with the %s release:\n%s", m.name, r.name, peer.Printed())
		}
	})
}

func (m *machine) stop(t *testing.T) {
	check(t, m.peer.Process.Signal(syscall.SIGTERM))
	m.peer.Exits(0)
}

// await repeats a command of the peer's own release until it succeeds and prints some words.
func (m *machine) await(t *testing.T, words string, args ...string) {
	t.Helper()
	var last *child.Process
	succeeds := func() bool {
		last = m.release.start(t, m.env(), args...)
		return last.Wait() == 0 && strings.Contains(last.Printed(), words)
	}
	if !eventually(succeeds) {
		t.Fatalf("at %s, conch %q does not succeed with %q:\n%s", m.name, args, words, last.Printed())
	}
}

// eventually reports whether a condition comes to hold. The limit allows for the next minute of a runner.
func eventually(holds func() bool) bool {
	limit, tick := time.After(3*time.Minute), time.Tick(200*time.Millisecond)
	for !holds() {
		select {
		case <-tick:
		case <-limit:
			return false
		}
	}
	return true
}

// found starts three machines from one founding file, which the first one's release makes.
func found(t *testing.T, releases [3]*release) []*machine {
	addrs, err := loopback.Free(6)
	check(t, err)
	hosts, serves := addrs[:3], addrs[3:]
	founding := write(t, releases[0].run(t, nil, append([]string{"invite", "--new-cluster"}, hosts...)...))

	var machines []*machine
	dirs := system.ShortDir(t)
	for i, name := range []string{"a", "b", "c"} {
		dir := filepath.Join(dirs, name)
		m := &machine{name: name, socket: filepath.Join(dir, "conch.sock"), addr: hosts[i], serve: serves[i]}
		m.args = []string{
			"peer", "--invitation-file", founding, "--name", name, "--dir", dir,
			"--advertise", m.addr, "--serve", m.serve, "--ttl", ttl.String(), "--log-level", "warn",
		}
		m.start(t, releases[i])
		machines = append(machines, m)
	}

	awaitVoters(t, machines)
	return machines
}

// awaitVoters waits until each peer sees three voters that vote.
func awaitVoters(t *testing.T, machines []*machine) {
	t.Helper()
	for _, m := range machines {
		m.await(t, "survives 1 failure", "status")
	}
}

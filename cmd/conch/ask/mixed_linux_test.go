package ask

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/conchlock/conch/cmd/conch/conchtest"
	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/internal/lab/loopback"
	"github.com/conchlock/conch/internal/sys/label"
	"github.com/conchlock/conch/internal/testkit/child"
	"github.com/conchlock/conch/internal/testkit/longtest"
	"github.com/conchlock/conch/internal/testkit/system"
	"github.com/conchlock/conch/internal/text/release"
)

// releaseWithoutRights is the last release that knows no limited credentials.
const releaseWithoutRights = "127a091d"

// buildRelease builds the command of a commit from the git history.
func buildRelease(t *testing.T, commit string) (binary string) {
	dir := t.TempDir()
	build := exec.Command("sh", "-ec", `git -c "safe.directory=*" -C ../../.. archive -o "$1/source.tar" "$0"; cd "$1"; tar -xf source.tar; go build -o conch ./cmd/conch`, commit, dir)
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("building %s, which needs the git history: %v: %s", commit, err, out)
	}
	return filepath.Join(dir, "conch")
}

// machine is a member whose release changes.
type machine struct {
	t             *testing.T
	args          []string
	socket, serve string
	peer          *child.Process
}

// newMachines returns three machines with the same founding file.
func newMachines(t *testing.T) (machines []*machine) {
	dir := system.ShortDir(t)
	addrs, err := loopback.Free(6)
	if err != nil {
		t.Fatal(err)
	}
	_, founding, _ := runConch(t, "invite", "--new-cluster", addrs[0])
	file := (&founder{t: t, dir: dir}).write("founding", founding)
	for i, name := range []string{"a", "b", "c"} {
		m := &machine{t: t, socket: "unix:" + filepath.Join(dir, name, "conch.sock"), serve: addrs[3+i]}
		m.args = []string{"peer", "--name", name, "--advertise", addrs[i], "--serve", m.serve, "--dir", filepath.Join(dir, name), "--invitation-file", file, "--ttl", "3s"}
		machines = append(machines, m)
	}
	return machines
}

// start replaces the machine's peer with that of a binary.
func (m *machine) start(binary string) {
	if m.peer != nil {
		_ = m.peer.Cmd.Process.Signal(syscall.SIGTERM)
		m.peer.Wait()
	}
	m.peer = child.Start(m.t, exec.Command(binary, m.args...))
}

// await waits until a command at the machine's socket succeeds, and prints some words. It returns the output.
func (m *machine) await(line, words string) (out string) {
	m.t.Helper()
	conchtest.Wait(m.t, "conch "+line+" to print "+words, func() bool {
		var code int
		code, out, _ = runConch(m.t, append(strings.Fields(line), "--addr", m.socket)...)
		return code == exit.OK && strings.Contains(out, words)
	})
	return out
}

// releaseWithoutLapsing is the last release whose views do not explain the lease of a dead holder.
const releaseWithoutLapsing = "1f15c3f7"

// An upgraded peer explains the lease of its frozen client, although the other voters are older. Both
// commands get the same exit codes at both kinds of peer.
func TestLeaseIsExplainedInAMixedCluster(t *testing.T) {
	longtest.SkipUnlessDeep(t)
	old, current, machines := buildRelease(t, releaseWithoutLapsing), os.Args[0], newMachines(t)
	for i, binary := range []string{current, old, old} {
		machines[i].args = append(machines[i].args, "--ttl", "20s")
		machines[i].start(binary)
	}
	upgraded := machines[0]
	upgraded.await("status", "survives 1 failure")

	frozen, _ := conchtest.Holding(t, upgraded.socket, "--label", "billing-1")
	if err := frozen.Cmd.Process.Signal(syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	upgraded.await("why x", "x is possibly held by billing-1 through peer a, which has lost touch with that client")

	for _, binary := range []string{old, current} {
		for _, m := range machines[:2] {
			for line, code := range map[string]int{"why x": exit.OK, "locks": exit.OK, "leader x": exit.False} {
				child.Start(t, exec.Command(binary, append(strings.Fields(line), "--addr", m.socket)...)).Exits(code)
			}
		}
	}
}

// lastUnnamedRelease is the last release that reports neither its number nor the machine of a client.
const lastUnnamedRelease = "7bf24e81"

// The status follows an upgrade. A label hides no machine once the holder's peer is upgraded.
func TestUpgradeCanBeConfirmed(t *testing.T) {
	longtest.SkipUnlessDeep(t)
	old, current, machines := buildRelease(t, lastUnnamedRelease), os.Args[0], newMachines(t)
	for i, binary := range []string{current, old, current} {
		machines[i].start(binary)
	}
	a, b := machines[0], machines[1]
	a.await("status", "survives 1 failure")
	a.await("status", "but peer b runs another release.")
	a.await("status --can-stop", "a can stop")
	b.await("status", "Peer b cannot tell the releases of the others.")

	holder, input := conchtest.Holding(t, b.socket, "--label", "billing-1")
	a.await("why x", "x is held by billing-1 for ")
	_ = input.Close()
	holder.Wait()

	b.start(current)
	b.await("status", "survives 1 failure")
	if out := a.await("status", "survives 1 failure"); strings.Count(out, " "+release.Number+" ") != 3 || strings.Contains(out, "another release") {
		t.Errorf("after the upgrade, conch status prints\n%s", out)
	}
	conchtest.Holding(t, b.socket, "--label", "billing-1")
	a.await("why x", "x is held by billing-1 on "+label.Host()+" for ")
}

// Each machine is rolled back in turn, changes the configuration, and is upgraded again. At no time
// does a member give a limited credential more than it names.
func TestRightsSurviveARollback(t *testing.T) {
	longtest.SkipUnlessDeep(t)
	const healthy = "survives 1 failure"
	old, current, machines := buildRelease(t, releaseWithoutRights), os.Args[0], newMachines(t)
	for _, m := range machines {
		m.start(current)
	}
	machines[0].await("status", healthy)
	file := (&founder{t: t, dir: t.TempDir()}).write("billing", machines[0].await("invite --client billing --rights take --locks bill-*", "conch-client"))
	try := func(client, lock, addr string, want int) {
		t.Helper()
		child.Start(t, exec.Command(client, "lock", lock, "--credential-file", file, "--addr", addr, "--", "true")).Exits(want)
	}
	for i, m := range machines {
		next := machines[(i+1)%len(machines)]
		m.start(old)
		m.await("status", healthy)
		m.await("invite --client unlimited", "conch-client")
		next.await("status", "limited credentials do not work on")
		conchtest.Refuses(t, program(), "invite --client x --rights see --addr "+m.socket, exit.False, "knows no limited credentials")
		conchtest.Refuses(t, program(), "invite --client x --rights see --addr "+next.socket, exit.False, "upgrade Conch there first")
		for _, client := range []string{old, current} {
			try(client, "bill-1", m.serve, exit.Denied)
			try(client, "bill-1", m.serve+","+next.serve, exit.OK)
			try(client, "payroll", m.serve+","+next.serve, exit.Denied)
		}
		m.start(current)
		m.await("status", healthy)
		try(current, "bill-1", m.serve, exit.OK)
		try(current, "payroll", m.serve, exit.Denied)
		if list := m.await("invite --list", "limited; see conch rules check"); strings.Contains(list, "client x") {
			t.Errorf("a refused call has made a credential: %s", list)
		}
	}
}

func TestStatusComparesTheRules(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	const rule = "[[rule]]\nwho = 'anyone'\nlocks = '*'\nmay = "
	machines, files := newMachines(t), &founder{t: t, dir: t.TempDir()}
	for i, name := range []string{"a", "b"} {
		machines[i].args = append(machines[i].args, "--rules", files.write(name, rule+"'take'"))
	}
	for _, m := range machines {
		m.start(os.Args[0])
	}
	if out := machines[0].await("status", "rules on a and b, but none on c"); strings.Contains(out, "different sets") {
		t.Errorf("equal rules are said to differ: %s", out)
	}
	files.write("b", rule+"'end'")
	machines[0].await("status", "2 different sets of rules (a; b)")
}

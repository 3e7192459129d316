package ask

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/conchlock/conch/cmd/conch/conchtest"
	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/internal/lab/loopback"
	"github.com/conchlock/conch/internal/testkit/child"
	"github.com/conchlock/conch/internal/testkit/longtest"
	"github.com/conchlock/conch/internal/testkit/system"
)

// machine is a member that runs as a process.
type machine struct {
	t      *testing.T
	args   []string
	socket string
}

// newMachines returns three machines with the same founding file.
func newMachines(t *testing.T) (machines []*machine) {
	dir := system.ShortDir(t)
	addrs, err := loopback.Free(6)
	if err != nil {
		t.Fatal(err)
	}
	_, founding, _ := runConch(t, "invite", "--new-cluster", addrs[0], addrs[1], addrs[2])
	file := (&founder{t: t, dir: dir}).write("founding", founding)
	for i, name := range []string{"a", "b", "c"} {
		m := &machine{t: t, socket: "unix:" + filepath.Join(dir, name, "conch.sock")}
		m.args = []string{"peer", "--name", name, "--advertise", addrs[i], "--serve", addrs[3+i], "--dir", filepath.Join(dir, name), "--invitation-file", file, "--ttl", "3s"}
		machines = append(machines, m)
	}
	return machines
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

func TestStatusComparesTheRules(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	const rule = "[[rule]]\nwho = 'anyone'\nlocks = '*'\nmay = "
	machines, files := newMachines(t), &founder{t: t, dir: t.TempDir()}
	for i, name := range []string{"a", "b"} {
		machines[i].args = append(machines[i].args, "--rules", files.write(name, rule+"'take'"))
	}
	for _, m := range machines {
		child.Start(t, child.Self(m.args...))
	}
	if out := machines[0].await("status", "rules on a and b, but none on c"); strings.Contains(out, "different sets") {
		t.Errorf("equal rules are said to differ: %s", out)
	}
	files.write("b", rule+"'end'")
	machines[0].await("status", "2 different sets of rules (a; b)")
}

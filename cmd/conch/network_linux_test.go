package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/conchlock/conch/cmd/conch/conchtest"
	"github.com/conchlock/conch/internal/testkit/child"
	"github.com/conchlock/conch/internal/testkit/system"
)

// ordinaryUser is the ID of the user and the group that run conch on the machines of a network.
const ordinaryUser = 65534

// network is a switch with machines, each with a network namespace and a host name of its own.
// The namespaces have no names, and end with the test. All machines share one home directory.
type network struct {
	t        *testing.T
	dir      string // It has the programs in bin, and the home directory.
	hub      *machine
	machines []*machine
}

// machine is one machine of a network.
type machine struct {
	*network
	name, ip string
	pid      string // of a process that keeps the namespaces alive
}

// newNetwork makes the machines web1, web2 and so on. It skips the test where that is not possible.
func newNetwork(t *testing.T, size int) *network {
	t.Helper()
	for _, program := range []string{"ip", "nsenter", "hostname", "script"} {
		if _, err := exec.LookPath(program); err != nil || os.Geteuid() != 0 {
			t.Skipf("it takes root, and %s", program)
		}
	}
	if err := exec.Command("unshare", "--net", "true").Run(); err != nil {
		t.Skipf("network namespaces cannot be made here: %v", err)
	}
	n := &network{t: t, dir: system.ShortDir(t)}
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	n.hub = n.boot("hub", "")
	n.hub.asRoot(`cd "$1"; chmod 755 .; install -D "$2" bin/conch; install -d -o "$3" home; ip link add hub up type bridge`, n.dir, self, strconv.Itoa(ordinaryUser))
	for i := 1; i <= size; i++ {
		m := n.boot(fmt.Sprint("web", i), fmt.Sprint("10.0.0.", i))
		n.hub.asRoot(`ip link add "$1" up master hub type veth peer name eth0 netns "$2"`, m.name, m.pid)
		m.asRoot(`ip link set lo up; ip addr add "$1/24" dev eth0; ip link set eth0 up; until ip link show eth0 | grep -q 'state UP'; do sleep 0.05; done`, m.ip)
		n.machines = append(n.machines, m)
	}
	return n
}

func (n *network) boot(name, ip string) *machine {
	cmd := exec.Command("sh", "-ec", `hostname "$0"; echo; exec cat`, name)
	cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET | syscall.CLONE_NEWUTS}
	p := child.Start(n.t, cmd)
	p.Line()
	return &machine{network: n, name: name, ip: ip, pid: strconv.Itoa(p.Process.Pid)}
}

// web returns a machine by the number in its name.
func (n *network) web(i int) *machine { return n.machines[i-1] }

func (n *network) home() string { return filepath.Join(n.dir, "home") }

func (m *machine) stateDir() string { return filepath.Join(m.home(), ".conch", m.name) }

func (m *machine) asRoot(script string, args ...string) {
	m.t.Helper()
	child.Start(m.t, exec.Command("nsenter", append([]string{"-t", m.pid, "-n", "-u", "sh", "-ec", script, "sh"}, args...)...)).Exits(0)
}

// start starts a line of the shell as the ordinary user, with the environment of a cron job.
func (m *machine) start(line string) *child.Process {
	m.t.Helper()
	id := strconv.Itoa(ordinaryUser)
	cmd := exec.Command("nsenter", "-t", m.pid, "-n", "-u", "-S", id, "-G", id, "sh", "-ec", line)
	cmd.Dir = m.home()
	cmd.Env = []string{"HOME=" + m.home(), "TMPDIR=" + m.home(), "SHELL=/bin/sh", "PATH=" + m.dir + "/bin:/usr/bin:/bin", conchtest.AsConch + "=1"}
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	p := child.Start(m.t, cmd)
	m.t.Cleanup(func() {
		if !p.Ended() {
			_ = syscall.Kill(-p.Process.Pid, syscall.SIGKILL)
			if m.t.Failed() {
				m.t.Logf("%s$ %.40s\n%s", m.name, line, p.Printed())
			}
		}
	})
	return p
}

// run runs a line that has to end with a code, and returns what it has printed.
func (m *machine) run(code int, line string) string {
	m.t.Helper()
	p := m.start(line)
	_ = p.In.Close()
	p.Exits(code)
	return p.Printed()
}

// says wants a line to end with a code, and to print some texts.
func (m *machine) says(code int, line string, texts ...string) {
	m.t.Helper()
	said := m.run(code, line)
	for _, text := range texts {
		if !strings.Contains(said, text) {
			m.t.Fatalf("%s$ %s\n%s\nwant %q", m.name, line, said, text)
		}
	}
}

// peer runs a conch command that goes on as a peer, and returns when that serves.
func (m *machine) peer(args string) *child.Process {
	m.t.Helper()
	p := m.start("exec conch " + args)
	p.Await(" listens on ")
	return p
}

// await repeats a line until it succeeds.
func (m *machine) await(line string) {
	m.t.Helper()
	p := m.start(fmt.Sprintf("until %s; do sleep 0.2; done >/dev/null 2>&1", line))
	p.Exits(0)
}

// awaitStatus waits until the peer is ready, and conch status has a text.
func (m *machine) awaitStatus(text string) {
	m.t.Helper()
	m.await(fmt.Sprintf(`said=$(conch status) && echo "$said" | grep -F '%s'`, text))
}

// since returns a duration for the log of a test.
func since(start time.Time) time.Duration { return time.Since(start).Round(100 * time.Millisecond) }

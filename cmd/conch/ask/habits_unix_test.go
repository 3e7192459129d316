//go:build unix

package ask

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/conchlock/conch/cmd/conch/conchtest"
	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/internal/lab/loopback"
	"github.com/conchlock/conch/internal/rpc/local"
	"github.com/conchlock/conch/internal/testkit/certstest"
	"github.com/conchlock/conch/internal/testkit/child"
)

// Command lines that people know from flock and other tools work, or get a warning.
func TestHabits(t *testing.T) {
	t.Parallel()
	_, addr := conchtest.Alone(t)
	self := os.Args[0]
	for _, tt := range []struct {
		args     []string
		code     int
		out, err string
	}{
		{[]string{"x", "-c", "echo one; exit 3"}, 3, "one\n", ""},
		{[]string{"-s", "x", "-c", self + " lock -s -n x -- echo shared"}, 0, "shared\n", ""},
		{[]string{"-x", "x", "-c", self + " lock -s -n -E 9 x -- true"}, 9, "", "lock not acquired"},
		{[]string{"--exclusive", "x", "--command", self + " lock --nonblock --conflict-exit-code 9 x -- true"}, 9, "", "lock not acquired"},
		{[]string{"--nb", "--nonblocking", "x", "--command", "echo free"}, 0, "free\n", ""},
		{[]string{"--timeout", "5", "-w", "60", "x", "--", "true"}, 0, "", `--wait "5" has no effect`},
		{[]string{"--timeout", "1ns", "free", "--and", "too", "--", "echo", "taken"}, 0, "taken\n", ""},
		{[]string{"-w", "1ns", "job", "--once", "k", "--", "echo", "run"}, 0, "run\n", ""},
		{[]string{"-s", "-x", "x", "-c", "true"}, exit.Misused, "", "--exclusive and --shared contradict each other"},
		{[]string{"x", "-c", "echo", "two"}, exit.Misused, "", "conch lock x -c -- echo two"},
		{[]string{"x", "--and", "db,cache", "--", "true"}, exit.Misused, "", "for several locks, write --and db --and cache"},
		{[]string{"x", "-c", "echo 4811 | " + self + " note set x - && " + self + " note get x"}, 0, "4811\n", ""},
	} {
		p := conchtest.StartLock(t, addr, tt.args...)
		if code := p.Wait(); code != tt.code || p.Out.String() != tt.out || !strings.Contains(p.Err.String(), tt.err) {
			t.Errorf("conch lock %q: exit %d, want %d; stdout %q, stderr %q", tt.args, code, tt.code, p.Out.String(), p.Err.String())
		}
	}
}

// Inside a job, conch note uses the job's peer and certificate, from any working directory.
func TestNoteReachesPeerOfJob(t *testing.T) {
	t.Parallel()
	free, err := loopback.Free(1)
	self, failed := os.Executable()
	if err != nil || failed != nil {
		t.Fatal(err, failed)
	}
	ca := certstest.New(t, t.TempDir())
	peerCert, clientCert := ca.Peer(t, "a"), ca.Program(t, "job")
	_, socket := conchtest.Alone(t, "--tls-cert", peerCert, "--serve", free[0])
	_, other := conchtest.Alone(t)
	job := func(t *testing.T, dir, want, script string, flags ...string) {
		t.Helper()
		cmd := child.Self(append(flags, "-c", "cd / && "+strings.ReplaceAll(script, "conch ", self+" "))...)
		cmd.Path, cmd.Dir = self, dir
		p := child.Start(t, cmd, "CONCH_ADDR=unix:/nowhere")
		if code := p.Wait(); code != 0 || p.Printed() != want {
			t.Errorf("%v %s: exit %d, output %q, want %q", flags, script, code, p.Printed(), want)
		}
	}
	runConch(t, "note", "set", "x", "1", "--addr", socket)
	job(t, filepath.Dir(clientCert), "1", "conch note get x", "lock", "x", "--addr", free[0], "--tls-cert", filepath.Base(clientCert))
	conchtest.EachKind(t, func(t *testing.T, at conchtest.Peer) {
		dir := filepath.Dir(strings.TrimPrefix(at.Addr, local.UnixPrefix))
		relative := append([]string{"lock"}, at.Args("x", "--addr", "unix:"+local.SocketName)...)
		job(t, dir, "1", "conch note set x 1 && conch note get x", relative...)
		job(t, dir, "2", "conch note set y 2 && conch note get y", relative...)
		// A job in another cluster lies between, or the job chooses that cluster for another lock.
		job(t, dir, "1", "conch lock z --addr "+other+" -- conch note get x", relative...)
		job(t, dir, "", "! CONCH_ADDR="+other+" conch note get y", relative...)
	})
}

func TestRestoreNamesTheCause(t *testing.T) {
	t.Parallel()
	_, addr := conchtest.Alone(t)
	runConch(t, "note", "set", "x", "1", "--addr", addr)
	_, backup, _ := runConch(t, "backup", "-", "--addr", addr)
	for content, want := range map[string]string{
		"\n\r\n" + backup: "nothing to restore: the cluster already has the records of the backup's 1 lock",
		"":                "it is empty",
		"\n":              "it is empty",
		"\x1f\x8b\x08":    "it is compressed; unpack it with gunzip first",
		"name = 'a'\n":    "its first line is not the header",
	} {
		var out bytes.Buffer
		exit.Run(t.Context(), program(), []string{"restore", "-", "--addr", addr}, strings.NewReader(content), &out, &out)
		if !strings.Contains(out.String(), want) {
			t.Errorf("%q: got %q, want %q", content, out.String(), want)
		}
	}
}

// An address that is almost right gets advice, and no error text of a library.
func TestWrongAddress(t *testing.T) {
	t.Parallel()
	free, err := loopback.Free(2)
	if err != nil {
		t.Fatal(err)
	}
	p, socket := conchtest.Alone(t, "--admin", free[0], "--listen", free[1])
	p.Await("serves metrics")
	path := strings.TrimPrefix(socket, local.UnixPrefix)
	for addr, want := range map[string]string{
		free[0]:             "the admin port of a peer",
		free[1]:             "use the peer's socket or its --serve address",
		path:                "write unix:" + path + " for a socket",
		"http://" + free[0]: "is a URL",
		socket + "/x":       "/x: connect: not a directory",
	} {
		for _, command := range []string{"status", "hold x"} {
			code, _, stderr := runConch(t, append(strings.Fields(command), "--addr", addr)...)
			if code == exit.OK || !strings.Contains(stderr, want) || strings.Contains(stderr, "http2") {
				t.Errorf("conch %s --addr %s: exit %d, %q; want %q", command, addr, code, stderr, want)
			}
		}
	}
}

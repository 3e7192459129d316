package ask

import (
	"strings"
	"testing"

	"github.com/conchlock/conch/cmd/conch/conchtest"
	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/internal/lab/loopback"
	"github.com/conchlock/conch/internal/testkit/child"
	"github.com/conchlock/conch/internal/testkit/longtest"
)

// Two of three machines come back with new addresses. The command that status prints repairs the
// first, and the peer of the second then starts again by itself.
func TestOneCommandAfterTwoMoves(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	f := startFounder(t)
	addrs, err := loopback.Free(6)
	if err != nil {
		t.Fatal(err)
	}
	invitation := f.write("invitation", f.secrets[0]) // A founding file is reusable.
	start := func(name, addr, serve string) *child.Process {
		return child.Start(t, child.Self("peer", "--name", name, "--dir", f.dir+"/"+name, "--invitation-file", invitation, "--advertise", addr, "--serve", serve))
	}
	awaitStatus := func(words string) {
		conchtest.Wait(t, "status to say "+words, func() bool {
			_, out, _ := runConch(t, "status", "--addr", f.socket)
			return strings.Contains(strings.Join(strings.Fields(out), " "), words)
		})
	}
	b, c := start("b", addrs[0], addrs[4]), start("c", addrs[1], addrs[5])
	awaitStatus("survives 1 failure")
	b.Kill()
	c.Kill()
	start("b", addrs[2], addrs[4])
	c = start("c", addrs[3], addrs[5])
	command := "voters address b=" + addrs[2]
	awaitStatus("conch " + command)
	awaitStatus("conch voters address c=" + addrs[3])

	command += " --addr " + f.socket
	conchtest.Refuses(t, program(), command, exit.False, "two holders. To go on, repeat the command with --yes")
	code, out, stderr := runConch(t, strings.Fields(command+" --yes")...)
	if code != exit.OK || !strings.Contains(out, "b moves to "+addrs[2]) || !strings.Contains(stderr, "no copy") || !strings.Contains(stderr, "voters recover") {
		t.Fatalf("exit %d: %s%s", code, out, stderr)
	}
	c.Await("has joined its cluster again")
	awaitStatus("survives 1 failure")
}

package lock

import (
	"errors"
	"io"
	"os/exec"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch/cmd/conch/conchtest"
	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/internal/testkit/child"
	"github.com/conchlock/conch/internal/testkit/longtest"
)

// atFinalShutdown returns a command that runs under a process 1 with the name of systemd's last stage.
func atFinalShutdown(args ...string) *exec.Cmd {
	const script = `printf systemd-shutdown >/proc/self/comm && "$@"; exit`
	return exec.Command("unshare", append([]string{"--pid", "--kill-child", "--mount-proc", "sh", "-c", script, "sh"}, args...)...)
}

func TestShutdownDoesNotWaitForAbsentPeer(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	if out, err := atFinalShutdown("true").CombinedOutput(); err != nil {
		t.Skipf("cannot make a PID namespace: %v: %s", err, out)
	}
	dir := t.TempDir()
	peer := child.Start(t, child.Self("init", "--local", "--dir", dir+"/peer", "--socket", dir+"/s"))
	addr := "unix:" + dir + "/s"
	conchtest.StartLock(t, addr, "ready", "--wait", "1m", "--", "true").Exits(exit.OK)
	start := func(line string, script ...string) *child.Process {
		cmd := child.Self(append(strings.Fields(line), script...)...)
		p := child.Start(t, atFinalShutdown(cmd.Args...), "CONCH_ADDR="+addr)
		p.Line()
		return p
	}

	early := start("lock early --lease 5m --once k -c", "echo up; cat")
	if hangUp(early, exit.OK); early.Err.Len() > 0 {
		t.Errorf("while the peer answers:\n%s", early.Printed())
	}
	expectTaken(t, addr, "early", false)

	codes := map[*child.Process]int{
		start("lock a --lease 5m -c", "echo up; cat"):                  exit.OK,
		start("lock b --lease 5m --once k -c", "echo up; cat; exit 7"): 7,
		start("hold c --lease 5m --once k"):                            exit.OK,
	}
	peer.Kill()
	for p := range codes {
		_ = p.In.Close() // The exit code shows a failure.
	}
	for p, code := range codes {
		p.Exits(code)
		if said := p.Err.String(); strings.Count(said, "is shutting down") != 1 || strings.Contains(said, "not confirmed") {
			t.Errorf("%v:\n%s", p.Args, p.Printed())
		}
	}
}

func TestRunningMachineWaitsForAbsentPeer(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := contender{request: request{reserve: reserveFlags{lease: 5 * time.Minute}}, teller: newTeller(Lock())}
		err := c.unlessShutdown(func() error {
			<-time.After(4 * time.Minute)
			return io.EOF
		})
		if !errors.Is(err, io.EOF) {
			t.Errorf("got %v, want the error of the call", err)
		}
	})
}

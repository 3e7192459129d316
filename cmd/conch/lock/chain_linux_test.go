package lock

import (
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/conchlock/conch/cmd/conch/conchtest"
	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/internal/testkit/child"
	"github.com/conchlock/conch/internal/testkit/longtest"
)

// startLine starts conch lock with a line for sh.
func startLine(t *testing.T, at conchtest.Peer, line string, args ...string) *child.Process {
	t.Helper()
	args = append([]string{"lock"}, at.Args(append(args, "-c", line)...)...)
	return child.Start(t, child.Self(args...), "CONCH_ADDR="+at.Addr, "SHELL=/bin/sh")
}

func TestOnlyAJobFailsWithItsChain(t *testing.T) {
	t.Parallel()
	conchtest.EachKind(t, func(t *testing.T, at conchtest.Peer) {
		const piped, behindAmpersand = "sh -c 'exit 3' | cat", "sh -c 'exit 3' &"
		startLine(t, at, piped, "piped", "--once", "k").Exits(3)
		startLine(t, at, piped, "no-job").Exits(0)
		startLine(t, at, behindAmpersand, "awaited", "--once", "k").Exits(3)
		startLine(t, at, behindAmpersand, "left", "--once", "k", "--command-only").Exits(0)
	})
}

func TestAwaitedChainCountsAsBackground(t *testing.T) {
	t.Parallel()
	conchtest.EachKind(t, func(t *testing.T, at conchtest.Peer) {
		for name, signal := range map[string]unix.Signal{"terminated": unix.SIGTERM, "interrupted": unix.SIGINT} {
			p := startLine(t, at, "sleep 1000 &", name, "--once", "k")
			p.Await("waiting for sleep (")
			p.Await("use --command-only")

			_ = p.Process.Signal(signal) // The wait shows a failure.
			if p.Wait() == exit.OK {
				t.Errorf("the %s job has succeeded", name)
			}
		}

		p := startLine(t, at, "sleep 1000 &", "limited", "--once", "k", "--max-time", "1s")
		p.Exits(exit.TimedOut)
		p.Await("which --command-only would leave running")
	})
}

func TestWorkBeforeAnAwaitedChainIsNoBackground(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	conchtest.EachKind(t, func(t *testing.T, at conchtest.Peer) {
		p := startLine(t, at, "sleep 2; true &", "x", "--once", "k")
		p.Exits(0)
		if strings.Contains(p.Err.String(), "background") {
			t.Errorf("it says: %s", &p.Err)
		}
	})
}

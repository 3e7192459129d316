package conchtest

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/client"
	"github.com/conchlock/conch/internal/rpc/local"
	"github.com/conchlock/conch/internal/testkit/child"
	"github.com/conchlock/conch/internal/testkit/holdkind"
	"github.com/conchlock/conch/internal/testkit/longtest"
	"github.com/conchlock/conch/internal/testkit/system"
)

// Peer is a cluster of one peer, at which a test takes one kind of hold.
type Peer struct {
	Addr   string
	Kind   holdkind.Kind
	Client conch.Locks
	t      *testing.T
}

// EachKind runs a test with a new peer for each kind of hold. The quick level has only the long lease,
// which the README recommends. The test binary needs the command conch init.
func EachKind(t *testing.T, test func(t *testing.T, at Peer)) {
	t.Helper()
	holdkind.Each(t, func(t *testing.T, kind holdkind.Kind) {
		if kind != holdkind.Lease {
			longtest.Skip(t)
		}
		t.Parallel()
		dir := system.ShortDir(t)
		cmd := child.Self("init", "--local", "--name", "a", "--dir", dir, "--ttl", "1m", "--log-level", "error")
		cmd.Stderr = os.Stderr
		child.Start(t, cmd).Await("a listens on")
		addr := local.UnixPrefix + filepath.Join(dir, local.SocketName)
		c, err := client.New(client.Config{Addr: addr})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = c.Close() })
		test(t, Peer{addr, kind, c, t})
	})
}

// Args adds the flags of the kind to the arguments of conch lock or conch hold, which begin with the
// lock. For a step, Args reserves the lock until Release.
func (p Peer) Args(args ...string) []string {
	p.t.Helper()
	p.Kind.Mutex(p.t, p.Client, args[0])
	return slices.Concat(args[:1], p.Kind.Flags(), args[1:])
}

// Lock starts conch lock with Args.
func (p Peer) Lock(args ...string) *child.Process {
	p.t.Helper()
	return StartLock(p.t, p.Addr, p.Args(args...)...)
}

// Release ends the reservation that Args has made, if any.
func (p Peer) Release(lock string) {
	p.t.Helper()
	p.Kind.Release(p.t, p.Client, lock)
}

package conchtest

import (
	"context"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/conchlock/conch/internal/lab/cluster"
	"github.com/conchlock/conch/internal/lab/loopback"
	"github.com/conchlock/conch/internal/rpc/local"
	"github.com/conchlock/conch/internal/testkit/child"
	"github.com/conchlock/conch/internal/testkit/system"
)

// Alone starts a peer that is a cluster by itself, with more flags if need be, and returns
// where it serves programs.
func Alone(t *testing.T, flags ...string) (peer *child.Process, addr string) {
	t.Helper()
	dir := system.ShortDir(t)
	addrs, err := loopback.Free(1)
	if err != nil {
		t.Fatal(err)
	}
	args := []string{"peer", "--name", "a", "--peer", "a=" + addrs[0], "--dir", dir, "--ttl", "1m", "--log-level", "warn"} // a busy machine costs nobody a lease
	cmd := child.Self(append(args, flags...)...)
	cmd.Stderr = os.Stderr
	p := child.Start(t, cmd)
	p.Line() // It serves.
	return p, local.UnixPrefix + filepath.Join(dir, local.SocketName)
}

// Three starts 3 peers, a, b and c, which learn of each other as cluster.Config.Discovery says.
func Three(t *testing.T, discovery string, ttl time.Duration) *cluster.Cluster {
	t.Helper()
	dir := system.ShortDir(t)
	c, err := cluster.Start(cluster.Config{Peers: 3, Algorithm: "relay", Discovery: discovery, Seed: 1, TTL: ttl, Dir: dir})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Stop(context.Background()) })
	return c
}

// TwoOfThree starts a new cluster whose third voter is missing, and returns where the first one
// serves.
func TwoOfThree(t *testing.T) (addr string) {
	t.Helper()
	dir := system.ShortDir(t)
	addrs, err := loopback.Free(3)
	if err != nil {
		t.Fatal(err)
	}
	start := func(name string) *child.Process {
		return child.Start(t, child.Self("peer", "--name", name, "--peer", "a="+addrs[0], "--peer", "b="+addrs[1], "--peer", "c="+addrs[2],
			"--socket", filepath.Join(dir, name), "--log-level", "off"))
	}
	a := start("a")
	start("b")
	a.Await("a listens on") // The file of its socket exists before that accepts connections.
	return "unix:" + filepath.Join(dir, "a")
}

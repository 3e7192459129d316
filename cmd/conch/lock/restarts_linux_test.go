package lock

import (
	"bytes"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/client"
	"github.com/conchlock/conch/cmd/conch/conchtest"
	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/internal/lab/loopback"
	"github.com/conchlock/conch/internal/testkit/child"
	"github.com/conchlock/conch/internal/testkit/longtest"
)

// Jobs and a leader keep their tokens through rolling restarts, half of them by kill -9, while
// others wait. The jobs use the socket of one peer each, or TLS through HAProxy.
func TestRollingRestarts(t *testing.T) {
	longtest.Skip(t)
	longtest.SkipUnderRace(t)
	for _, way := range []string{"socket", "haproxy"} {
		t.Run(way, func(t *testing.T) {
			t.Parallel()
			s := newSite(t)
			addr := s.socket
			if way == "haproxy" {
				front := s.haproxy()
				addr = func(int) string { return front }
			}
			kinds := [][]string{nil, {"--shared"}, {"--once", "today"}, {"--slots", "2"}}
			for i := range longtest.Pick(4, 4, 20) {
				s.run("lock", addr(i), addr(i+1), kinds[i%len(kinds)]...)
			}
			s.run("lead", addr(0), addr(1), "--note", "here")
			for i := range longtest.Rounds(4, 4, 12) {
				s.stop(i%3, []syscall.Signal{syscall.SIGTERM, syscall.SIGKILL}[i%2])
				s.start(i % 3)
				s.settle()
			}
			s.finish()
		})
	}
}

// haproxy starts a load balancer before the peers, and returns its address.
func (s *site) haproxy() string {
	front, err := loopback.Free(1)
	if err != nil {
		s.t.Fatal(err)
	}
	config := filepath.Join(s.dir, "haproxy.cfg")
	if err := os.WriteFile(config, fmt.Appendf(nil, `global
  maxconn 400
listen conch
  bind %s
  mode tcp
  balance roundrobin
  timeout connect 1s
  timeout client 1m
  timeout server 1m
  server a %s
  server b %s
  server c %s
`, front[0], s.serve[0], s.serve[1], s.serve[2]), 0o600); err != nil {
		s.t.Fatal(err)
	}
	conchtest.Spawn(s.t, "haproxy", "-db", "-f", config)
	return front[0]
}

// No job gets SIGTERM when real TCP loses all packets for 2 s. It needs root, ip and nft.
func TestDroppedPackets(t *testing.T) {
	longtest.SkipUnlessDeep(t)
	runtime.LockOSThread() // The thread ends with the test. Its children share its network.
	if err := syscall.Unshare(syscall.CLONE_NEWNET); err != nil {
		t.Skipf("no network namespace: %v", err)
	}
	conchtest.Spawn(t, "ip", "link", "set", "lo", "up").Exits(0)
	nft := func(script string) { conchtest.Spawn(t, "nft", script).Exits(0) }
	nft("add table ip t; add set ip t down { type inet_service; flags timeout; }; add chain ip t in { type filter hook input priority 0; };" +
		"add rule ip t in tcp dport @down drop; add rule ip t in tcp sport @down drop")
	s := newSite(t)
	for i := range 12 { // Their renewals have different phases.
		s.run("lock", []string{s.socket(i / 3), s.serve[i/3%3], strings.Join(s.serve, ",")}[i%3], s.serve[i%3])
	}
	for i := range 12 {
		var ports []string
		for _, addr := range [][]string{s.serve, s.listen, slices.Concat(s.serve, s.listen)}[i%3] {
			_, port, _ := net.SplitHostPort(addr)
			ports = append(ports, port+" timeout 2s")
		}
		t.Log("outage", i, ports)
		nft("add element ip t down { " + strings.Join(ports, ", ") + " }")
		over := time.Now().Add(conch.DefaultTTL + time.Duration(i)*70*time.Millisecond)
		s.await(0, "the old leases to end", func(*client.Client) bool { return time.Now().After(over) })
		s.settle()
	}
	s.finish()
}

// Without a peer, a command fails unless it was told to wait or has been watching.
func TestWaitsForPeer(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	lock := func(flags ...string) *child.Process {
		return conchtest.Spawn(t, os.Args[0], slices.Concat([]string{"lock", "x", "--addr", s.socket(0)}, flags, []string{"--", "cat"})...)
	}
	watcher := conchtest.Spawn(t, os.Args[0], "leader", "x", "--watch", "--addr", s.socket(0))
	watcher.Await("nobody")
	s.stop(0, syscall.SIGTERM)
	patient := lock("--wait", "1h")
	lock().Exits(exit.NoPeer)
	lock("--wait", "100ms").Exits(exit.NoPeer)
	watcher.Await("waiting for one")
	s.start(0)
	watcher.Await(", through peer a")
	_ = patient.In.Close()
	patient.Exits(0)
}

// --wait ends even if the peer that jobs share is paused.
func TestWaitEndsAtPausedPeer(t *testing.T) {
	t.Parallel()
	addrs, err := loopback.Free(1)
	if err != nil {
		t.Fatal(err)
	}
	lock := func(args ...string) *child.Process {
		return conchtest.Spawn(t, os.Args[0], append([]string{"lock", "--name", "paused", "--peer", "paused=" + addrs[0]}, args...)...)
	}
	lock("x", "--", "sh", "-c", "echo inside; exec cat").Await("inside")
	lines, _ := filepath.Glob("/proc/*/cmdline")
	for _, path := range lines {
		if line, _ := os.ReadFile(path); bytes.Contains(line, []byte("--peer=paused="+addrs[0])) {
			pid, _ := strconv.Atoi(filepath.Base(filepath.Dir(path)))
			t.Cleanup(func() { _ = syscall.Kill(pid, syscall.SIGKILL) })
			if err := syscall.Kill(pid, syscall.SIGSTOP); err != nil {
				t.Fatal(err)
			}
		}
	}
	lock("y", "--wait", "1s", "--", "true").Exits(exit.NotAcquired)
}

// A command that ends while its only peer is away frees the lock when the peer is back.
func TestCommandEndsDuringRestart(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	s := newSite(t)
	job, in := conchtest.Holding(t, s.socket(0))
	s.stop(0, syscall.SIGTERM)
	_ = in.Close()
	s.start(0)
	job.Exits(0)
	conchtest.StartLock(t, s.socket(1), "x", "--wait", "1s", "--", "true").Exits(0)
}

package lock

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/conchlock/conch/client"
	"github.com/conchlock/conch/cmd/conch/conchtest"
	"github.com/conchlock/conch/cmd/conch/show"
	"github.com/conchlock/conch/internal/lab/loopback"
	"github.com/conchlock/conch/internal/rpc/local"
	"github.com/conchlock/conch/internal/testkit/certstest"
	"github.com/conchlock/conch/internal/testkit/child"
	"github.com/conchlock/conch/view"
)

// site is three real peers with the default TTL, and the jobs that use them. Each peer serves at
// a socket and, with TLS, at a port.
type site struct {
	t             *testing.T
	dir           string
	listen, serve []string
	cert          string // It is the certificate of the jobs.
	flags         [3][]string
	peers         [3]*child.Process
	jobs          []*longJob
}

func newSite(t *testing.T) *site {
	t.Helper()
	dir, err := os.MkdirTemp("", "conch,") // The path of a socket is short, and may have a comma.
	addrs, busy := loopback.Free(6)
	if err := errors.Join(err, busy); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	authority := certstest.New(t, dir)
	s := &site{t: t, dir: dir, listen: addrs[:3], serve: addrs[3:], cert: authority.Program(t, "job")}
	for i, name := range []string{"a", "b", "c"} {
		s.flags[i] = []string{
			"peer", "--name", name, "--dir", filepath.Join(dir, strconv.Itoa(i)), "--serve", s.serve[i], "--tls-cert", authority.Peer(t, name),
			"--peer", "a=" + addrs[0], "--peer", "b=" + addrs[1], "--peer", "c=" + addrs[2],
		}
		s.start(i)
	}
	t.Cleanup(func() {
		for i := 0; t.Failed() && i < len(s.peers); i++ {
			t.Log(s.peers[i].Printed())
		}
	})
	s.settle()
	return s
}

func (s *site) socket(i int) string { return fmt.Sprintf("unix:%s/%d/conch.sock", s.dir, i%3) }

func (s *site) start(i int) { s.peers[i] = conchtest.Spawn(s.t, os.Args[0], s.flags[i]...) }

func (s *site) stop(i int, signal syscall.Signal) {
	if err := s.peers[i].Process.Signal(signal); err != nil {
		s.t.Fatalf("%v: %s", err, s.peers[i].Printed())
	}
	s.peers[i].Wait()
}

// await waits until a condition is true at a peer, and fails as soon as a job is lost.
func (s *site) await(i int, what string, condition func(*client.Client) bool) {
	c, err := client.New(client.Config{Addr: s.socket(i)})
	if err != nil {
		s.t.Fatal(err)
	}
	defer func() { _ = c.Close() }()
	conchtest.Wait(s.t, what, func() bool {
		for _, j := range s.jobs {
			j.check(s.t)
		}
		return condition(c)
	})
}

// settle waits until all peers are connected and vote, and all jobs hold their first tokens.
func (s *site) settle() {
	for i := range s.peers {
		s.await(i, "a peer to vote", func(c *client.Client) bool {
			status, err := c.Status(s.t.Context())
			return err == nil && status.Abstains == 0 && status.Peers[0].Up && status.Peers[1].Up
		})
	}
	s.await(0, "the holds to be carried", func(c *client.Client) bool {
		v, err := c.Look(s.t.Context(), "")
		return err == nil && !slices.ContainsFunc(s.jobs, func(j *longJob) bool {
			l := v.Lock(j.lock)
			return !slices.ContainsFunc(show.Holders(&l), func(h view.Holder) bool {
				return strings.Contains(j.first, fmt.Sprintf("in %d.", h.Token))
			})
		})
	})
}

// longJob is a command that holds a lock until its input ends, and another one that waits for it.
type longJob struct {
	lock           string
	holder, waiter *child.Process
	first          string // The holder had printed this when it had entered.
}

// run starts a job with conch lock or conch lead.
func (s *site) run(verb, addr, waitAt string, flags ...string) {
	j := &longJob{lock: fmt.Sprint("job", len(s.jobs))}
	start := func(addr string, flags ...string) *child.Process {
		if local.IsTCP(addr) {
			flags = append(flags, "--tls-cert", s.cert)
		}
		if verb == "lock" {
			flags = append(flags, "--wait", "1h")
		}
		return conchtest.Spawn(s.t, os.Args[0], slices.Concat([]string{verb, j.lock, "--addr", addr}, flags, []string{"--", "sh", "-c", `echo "in $CONCH_TOKEN."; exec cat`})...)
	}
	j.holder = start(addr, flags...)
	j.holder.Await(".\n")
	if verb == "lead" { // This line comes through another pipe, so it may arrive later.
		j.holder.Await("this machine leads")
	}
	j.first, j.waiter = j.holder.Printed(), start(waitAt)
	s.jobs = append(s.jobs, j)
	s.await(0, "a waiter", func(c *client.Client) bool {
		v, _ := c.Look(s.t.Context(), j.lock)
		return len(v.Lock(j.lock).Waiters) > 0
	})
}

// check fails unless the holder is undisturbed and the waiter still waits.
func (j *longJob) check(t *testing.T) {
	t.Helper()
	if j.holder.Ended() || j.waiter.Ended() || j.holder.Printed() != j.first || j.waiter.Printed() != "" {
		t.Fatalf("%s: the holder says %q, and the waiter %q", j.lock, j.holder.Printed(), j.waiter.Printed())
	}
}

// finish ends all holders, and wants each waiter to follow.
func (s *site) finish() {
	for _, j := range s.jobs {
		j.check(s.t)
		_ = j.holder.In.Close()
	}
	for _, j := range s.jobs {
		if j.waiter.Await(".\n"); j.holder.Args[1] == "lock" {
			j.holder.Exits(0)
		}
	}
}

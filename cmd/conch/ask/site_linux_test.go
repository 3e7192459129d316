package ask

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/conchlock/conch/client"
	"github.com/conchlock/conch/cmd/conch/conchtest"
	"github.com/conchlock/conch/cmd/conch/show"
	"github.com/conchlock/conch/internal/lab/loopback"
	"github.com/conchlock/conch/internal/local"
	"github.com/conchlock/conch/internal/testkit/certstest"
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
	peers         [3]*process
	jobs          []*longJob
}

// process is a child that is killed when the test ends.
type process struct {
	*exec.Cmd
	input io.Closer
	said  conchtest.Screen
	done  chan struct{}
}

func spawn(t *testing.T, program string, args ...string) *process {
	t.Helper()
	p := &process{Cmd: exec.CommandContext(t.Context(), program, args...), done: make(chan struct{})}
	p.Stdout, p.Stderr, p.WaitDelay = &p.said, &p.said, time.Second
	p.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Pdeathsig: syscall.SIGKILL} // It runs like a service.
	var err error
	if p.input, err = p.StdinPipe(); err == nil {
		err = p.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	go func() {
		defer close(p.done)
		_ = p.Wait() // ProcessState has the result.
	}()
	t.Cleanup(func() { <-p.done })
	return p
}

func (p *process) ended() bool {
	select {
	case <-p.done:
		return true
	default:
		return false
	}
}

// exits waits for the process to end with a code.
func (p *process) exits(t *testing.T, code int) {
	t.Helper()
	if conchtest.Wait(t, "the end of "+p.String(), p.ended); p.ProcessState.ExitCode() != code {
		t.Fatalf("%v: %v, want %d: %s", p.Args[1:], p.ProcessState, code, &p.said)
	}
}

// says waits until the process has printed a text.
func (p *process) says(t *testing.T, text string) {
	t.Helper()
	said := func() bool { return strings.Contains(p.said.String(), text) }
	if conchtest.Wait(t, text, func() bool { return said() || p.ended() }); !said() {
		t.Fatalf("%v has ended without saying %q: %s", p.Args[1:], text, &p.said)
	}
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
			t.Log(&s.peers[i].said)
		}
	})
	s.settle()
	return s
}

func (s *site) socket(i int) string { return fmt.Sprintf("unix:%s/%d/conch.sock", s.dir, i%3) }

func (s *site) start(i int) { s.peers[i] = spawn(s.t, os.Args[0], s.flags[i]...) }

func (s *site) stop(i int, signal syscall.Signal) {
	if err := s.peers[i].Process.Signal(signal); err != nil {
		s.t.Fatalf("%v: %s", err, &s.peers[i].said)
	}
	<-s.peers[i].done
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
	holder, waiter *process
	first          string // The holder had printed this when it had entered.
}

// run starts a job with conch lock or conch lead.
func (s *site) run(verb, addr, waitAt string, flags ...string) {
	j := &longJob{lock: fmt.Sprint("job", len(s.jobs))}
	start := func(addr string, flags ...string) *process {
		if local.IsTCP(addr) {
			flags = append(flags, "--tls-cert", s.cert)
		}
		if verb == "lock" {
			flags = append(flags, "--wait", "1h")
		}
		return spawn(s.t, os.Args[0], slices.Concat([]string{verb, j.lock, "--addr", addr}, flags, []string{"--", "sh", "-c", `echo "in $CONCH_TOKEN."; exec cat`})...)
	}
	j.holder = start(addr, flags...)
	j.holder.says(s.t, ".\n")
	j.first, j.waiter = j.holder.said.String(), start(waitAt)
	s.jobs = append(s.jobs, j)
	s.await(0, "a waiter", func(c *client.Client) bool {
		v, _ := c.Look(s.t.Context(), j.lock)
		return len(v.Lock(j.lock).Waiters) > 0
	})
}

// check fails unless the holder is undisturbed and the waiter still waits.
func (j *longJob) check(t *testing.T) {
	t.Helper()
	if j.holder.ended() || j.waiter.ended() || j.holder.said.String() != j.first || j.waiter.said.String() != "" {
		t.Fatalf("%s: the holder says %q, and the waiter %q", j.lock, &j.holder.said, &j.waiter.said)
	}
}

// finish ends all holders, and wants each waiter to follow.
func (s *site) finish() {
	for _, j := range s.jobs {
		j.check(s.t)
		_ = j.holder.input.Close()
	}
	for _, j := range s.jobs {
		if j.waiter.says(s.t, ".\n"); j.holder.Args[1] == "lock" {
			j.holder.exits(s.t, 0)
		}
	}
}

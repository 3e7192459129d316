package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/cmd/conch/conchtest"
	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/internal/testkit/child"
	"github.com/conchlock/conch/internal/testkit/longtest"
	"github.com/conchlock/conch/internal/testkit/system"
)

var curlRecipe = regexp.MustCompile("(?s)<!-- recipe curl holder -->\n```bash\n(.*?)```\n")

// curlSetup is a peer with the default settings, and the script of docs/service.md.
type curlSetup struct {
	t              *testing.T
	peer           *child.Process
	socket, script string
}

func newCurlSetup(t *testing.T) *curlSetup {
	t.Helper()
	for _, tool := range []string{"bash", "curl", "jq", "setsid"} {
		if _, err := exec.LookPath(tool); err != nil {
			t.Skip(err)
		}
	}
	page, err := os.ReadFile("../../docs/service.md")
	if err != nil {
		t.Fatal(err)
	}
	recipe := curlRecipe.FindSubmatch(page)
	if recipe == nil {
		t.Fatal("docs/service.md has no holder with curl")
	}

	dir := system.ShortDir(t)
	s := &curlSetup{t: t, socket: filepath.Join(dir, "conch.sock"), script: string(recipe[1])}
	s.peer = s.conch("init", "--local", "--dir", dir)
	conchtest.Wait(t, "the peer", s.isFree)
	return s
}

func (s *curlSetup) conch(args ...string) *child.Process {
	return conchtest.Start(s.t, "unix:"+s.socket, args...)
}

func (s *curlSetup) isFree() bool {
	return s.conch("lock", "report", "--try", "--", "true").Wait() == exit.OK
}

// hold starts the script with a shell command as its work. It ignores no signal, even if the test does.
func (s *curlSetup) hold(work string) *child.Process {
	cmd := exec.Command("env", "--default-signal", "bash", "-c", s.script, "holder.sh", "report", "sh", "-c", work)
	return child.Start(s.t, cmd, "SOCKET="+s.socket)
}

// holdLong starts work that has a child, and returns a function that reports whether that child has ended.
func (s *curlSetup) holdLong() (holder *child.Process, stopped func() bool) {
	holder = s.hold("sleep 60 & echo $!; wait")
	pid := holder.Line()
	return holder, func() bool {
		stat, err := os.ReadFile("/proc/" + pid + "/stat")
		return err != nil || strings.Contains(string(stat), ") Z ")
	}
}

func signalProcess(t *testing.T, p *child.Process, signal syscall.Signal) {
	t.Helper()
	if err := p.Process.Signal(signal); err != nil {
		t.Fatal(err)
	}
}

func TestCurlHolderRenewsAndReleases(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	s := newCurlSetup(t)
	holder := s.hold("echo $CONCH_TOKEN; sleep 7; exit 3")
	token := holder.Line()
	if _, err := strconv.ParseUint(token, 10, 64); err != nil {
		t.Errorf("the work gets the token %q", token)
	}

	why := s.conch("why", "report")
	why.Wait()
	if said := why.Printed(); !strings.Contains(said, "held by sh on ") || !strings.Contains(said, token) {
		t.Errorf("conch why says: %s", said)
	}

	// The second holder waits for longer than a lease.
	next := s.hold("echo next")
	holder.Exits(3)
	next.Exits(exit.OK)
	next.Expect("next")
	if !s.isFree() {
		t.Error("the lock was not released")
	}
}

func TestCurlHolderStopsInTime(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	for name, signal := range map[string]syscall.Signal{"a silent peer": syscall.SIGSTOP, "a peer that stops": syscall.SIGTERM, "a crash": syscall.SIGKILL} {
		t.Run(name, func(t *testing.T) {
			s := newCurlSetup(t)
			holder, stopped := s.holdLong()

			signalProcess(t, s.peer, signal)
			began := time.Now()
			conchtest.Wait(t, "the end of the work", stopped)
			if took := time.Since(began); took >= conch.DefaultTTL {
				t.Errorf("the work went on for %s", took)
			}
			holder.Exits(exit.Lost)
		})
	}
}

func TestCurlHolderPassesInputOn(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	holder := newCurlSetup(t).hold("cat")

	if _, err := holder.In.Write([]byte("first\nsecond\n")); err != nil {
		t.Fatal(err)
	}
	holder.Expect("first", "second")
	holder.Finish()
}

// The command decides what a signal means, and keeps the lock while it cleans up.
func TestCurlHolderPassesSignalsOn(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	s := newCurlSetup(t)
	for name, signal := range map[string]syscall.Signal{"HUP": syscall.SIGHUP, "INT": syscall.SIGINT, "QUIT": syscall.SIGQUIT, "TERM": syscall.SIGTERM} {
		holder := s.hold("ulimit -c 0; trap 'echo " + name + "; cat; exit 3' " + name + "; (echo started; exec sleep 60)")
		holder.Expect("started")

		signalProcess(t, holder, signal)
		holder.Expect(name)
		if s.isFree() {
			t.Errorf("after %s, the lock is free while the command runs", name)
		}

		if err := holder.In.Close(); err != nil {
			t.Fatal(err)
		}
		holder.Exits(3)
	}
}

func TestCurlHolderStopsOnSignal(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	s := newCurlSetup(t)
	holder, stopped := s.holdLong()

	signalProcess(t, holder, syscall.SIGTERM)
	holder.Wait()
	if !stopped() || !s.isFree() {
		t.Errorf("the work has stopped: %v; the lock is free: %v", stopped(), s.isFree())
	}
}

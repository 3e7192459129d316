package lock

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"strconv"
	"sync"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/conchlock/conch/cmd/conch/conchtest"
	"github.com/conchlock/conch/internal/lab/loopback"
	"github.com/conchlock/conch/internal/testkit/child"
	"github.com/conchlock/conch/internal/testkit/longtest"
)

// killPeer kills the peer in the background that has an address.
func killPeer(t *testing.T, addr string) {
	t.Helper()
	all, err := filepath.Glob("/proc/[0-9]*/cmdline")
	if err != nil {
		t.Fatal(err)
	}
	for _, path := range all {
		args, _ := os.ReadFile(path) // it may have ended
		if bytes.Contains(args, []byte("\x00lock-peer\x00/")) && bytes.Contains(args, []byte(addr)) {
			pid, err := strconv.Atoi(filepath.Base(filepath.Dir(path)))
			if err == nil {
				err = syscall.Kill(pid, syscall.SIGKILL)
			}
			if err != nil {
				t.Fatal(err)
			}
			return
		}
	}
	t.Fatalf("there is no peer at %s", addr)
}

// A candidate that takes part itself outlives its peer in the background.
func TestLeadOutlivesPeer(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	addrs, err := loopback.Free(1)
	if err != nil {
		t.Fatal(err)
	}
	log := filepath.Join(t.TempDir(), "log")
	r := conchtest.Start(t, "", "lead", "x", "--name", "d", "--peer", "d="+addrs[0], "--", "sh", "-c", "echo >>"+log+"; exec sleep 1000")
	led := func(times int) func() bool {
		return func() bool {
			text, _ := os.ReadFile(log)
			return len(text) == times
		}
	}
	conchtest.Wait(t, "the first lead", led(1))
	killPeer(t, addrs[0])
	conchtest.Wait(t, "the next one", led(2))
	signalRun(t, r, syscall.SIGTERM)
	if code := r.Wait(); code != 128+int(syscall.SIGTERM) {
		t.Errorf("exit %d\n%s", code, r.Err.String())
	}
}

// A service that puts itself into the background keeps the lead, and hears of a reload.
func TestLeadDaemon(t *testing.T) {
	t.Parallel()
	_, addr := conchtest.Alone(t)
	log := newServiceLog(t)
	r := log.lead(t, addr, "daemon", `setsid sh -c 'trap "echo reloaded >>$0" HUP
		while kill -0 $1; do sleep 0.1; done; echo alone >>"$0"; sleep 1000 & wait' "$0" $$ &`)
	log.await(t, "alone")
	signalRun(t, r, syscall.SIGHUP)
	log.await(t, "reloaded")
}

// Closing the terminal is no reload: it ends the service, and conch lead with it.
func TestLeadTerminalClosed(t *testing.T) {
	t.Parallel()
	_, addr := conchtest.Alone(t)
	log := newServiceLog(t)
	master, err := unix.Open("/dev/ptmx", unix.O_RDWR|unix.O_NOCTTY|unix.O_CLOEXEC, 0)
	if err != nil {
		t.Fatal(err)
	}
	hangUp := sync.OnceValue(func() error { return unix.Close(master) })
	t.Cleanup(func() { _ = hangUp() })
	number, err := unix.IoctlGetInt(master, unix.TIOCGPTN)
	if err = errors.Join(err, unix.IoctlSetPointerInt(master, unix.TIOCSPTLCK, 0)); err != nil {
		t.Fatal(err)
	}
	terminal, err := os.OpenFile("/dev/pts/"+strconv.Itoa(number), os.O_RDWR|unix.O_NOCTTY, 0)
	if err != nil {
		t.Fatal(err)
	}
	cmd := child.Self("lead", "x", "--addr", addr, "--", "sh", "-c", `echo main >>"$0"; exec sleep 1000`, string(log))
	cmd.Stdin, cmd.SysProcAttr = terminal, &syscall.SysProcAttr{Setsid: true, Setctty: true}
	r := child.Start(t, cmd)
	if err := terminal.Close(); err != nil {
		t.Fatal(err)
	}
	log.await(t, "main")
	if err := hangUp(); err != nil {
		t.Fatal(err)
	}
	if code := r.Wait(); code != 128+int(syscall.SIGHUP) {
		t.Errorf("exit %d", code)
	}
}

//go:build unix

package lock

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/conchlock/conch/cmd/conch/conchtest"
	"github.com/conchlock/conch/internal/testkit/child"
)

func signalRun(t *testing.T, r *child.Process, s syscall.Signal) {
	t.Helper()
	if err := r.Process.Signal(s); err != nil {
		t.Fatal(err)
	}
}

// serviceLog is a file to which the commands of a test append lines.
type serviceLog string

func newServiceLog(t *testing.T) serviceLog { return serviceLog(filepath.Join(t.TempDir(), "log")) }

// lead starts a candidate. Its script finds the log in $0.
func (l serviceLog) lead(t *testing.T, addr, label, script string) *child.Process {
	t.Helper()
	r := conchtest.Start(t, addr, "lead", "x", "--label", label, "--", "sh", "-c", script, string(l))
	t.Cleanup(func() {
		_ = r.Process.Signal(syscall.SIGTERM) // A failed test may have ended it.
		r.Wait()
	})
	return r
}

// await returns the rest of the first line that begins with a word, as soon as there is one.
func (l serviceLog) await(t *testing.T, word string) (rest string) {
	t.Helper()
	conchtest.Wait(t, word, func() (found bool) {
		text, _ := os.ReadFile(string(l))
		_, rest, _ = strings.Cut("\n"+string(text), "\n"+word)
		rest, _, found = strings.Cut(rest, "\n")
		return found
	})
	return strings.TrimSpace(rest)
}

func (l serviceLog) pid(t *testing.T, word string) int {
	t.Helper()
	pid, err := strconv.Atoi(l.await(t, word))
	if err != nil {
		t.Fatal(err)
	}
	return pid
}

func kill(t *testing.T, pid int) {
	t.Helper()
	if err := syscall.Kill(pid, syscall.SIGKILL); err != nil {
		t.Fatalf("process %d: %v", pid, err)
	}
}

// SIGHUP reaches the service, but not its workers. Leader and candidate both stay in the race.
func TestLeadReload(t *testing.T) {
	t.Parallel()
	_, addr := conchtest.Alone(t)
	log := newServiceLog(t)
	first := log.lead(t, addr, "first", `test -e "$0" && { echo again >>"$0"; exec sleep 1000; }
		sleep 1000 & trap 'echo reloaded >>"$0"' HUP; echo "worker $!" >>"$0"; echo "main $$" >>"$0"; wait; wait; exit 9`)
	main := log.pid(t, "main")
	second := log.lead(t, addr, "second", `echo second >>"$0"; exit 1`)
	conchtest.Wait(t, "the second candidate", func() bool {
		_, out, _ := runConch(t, "why", "x", "--addr", addr)
		return strings.Contains(out, "second")
	})
	signalRun(t, second, syscall.SIGHUP)
	signalRun(t, first, syscall.SIGHUP)
	log.await(t, "reloaded")
	if err := syscall.Kill(log.pid(t, "worker"), 0); err != nil {
		t.Errorf("the worker has not outlived the reload: %v", err)
	}
	kill(t, main)
	log.await(t, "second")
	log.await(t, "again")
}

// A service that dies of SIGHUP is started again.
func TestLeadDiesOfReload(t *testing.T) {
	t.Parallel()
	_, addr := conchtest.Alone(t)
	log := newServiceLog(t)
	r := log.lead(t, addr, "first", `test -e "$0" && echo again >>"$0"; echo main >>"$0"; exec sleep 1000`)
	log.await(t, "main")
	signalRun(t, r, syscall.SIGHUP)
	log.await(t, "again")
}

// The workers of a service that has failed are gone before the next one leads, even those that
// ignore SIGTERM.
func TestLeadEndsOrphans(t *testing.T) {
	t.Parallel()
	_, addr := conchtest.Alone(t)
	log := newServiceLog(t)
	r := conchtest.Start(t, addr, "lead", "x", "--kill-after", "100ms", "--", "sh", "-c", `test -e "$0" && {
			kill -0 $(cat "$0"); echo "again $?" >>"$0"; exec sleep 1000; }
		trap '' TERM; sleep 1000 & echo $! >"$0"; exit 1`, string(log))
	if log.await(t, "again") == "0" {
		t.Error("the worker runs beside the next leader")
	}
	signalRun(t, r, syscall.SIGTERM)
	r.Wait()
}

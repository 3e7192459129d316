//go:build unix

package ask

import (
	"bufio"
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/conchlock/conch/cmd/conch/conchtest"
	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/internal/sys/label"
	"github.com/conchlock/conch/internal/testkit/child"
	"github.com/conchlock/conch/internal/testkit/holdkind"
	"github.com/conchlock/conch/internal/testkit/longtest"
	"github.com/conchlock/conch/view"
)

// With --json, ask and unlock print the holder, as leader does.
func TestSteerJSON(t *testing.T) {
	longtest.Skip(t) // A long lease learns of force at its next renewal.
	t.Parallel()
	conchtest.EachKind(t, func(t *testing.T, at conchtest.Peer) {
		holds := at.Lock("x", "--label", "the job", "--", "sh", "-c", "echo in; exec sleep 600")
		holds.Expect("in")
		for _, args := range [][]string{{"ask"}, {"unlock", "--force"}} {
			code, out, stderr := runConch(t, append(args, "x", "--reason", "it hangs", "--json", "--addr", at.Addr)...)
			if args[0] == "ask" && at.Kind.AskError() != nil {
				if code != exit.False || !strings.Contains(stderr, "cannot be asked") {
					t.Errorf("ask: exit %d: %s%s", code, out, stderr)
				}
				continue
			}
			var h view.Holder
			if err := json.Unmarshal([]byte(out), &h); err != nil || code != exit.OK || h.Peer != "a" || h.Label != "the job" || h.Token == 0 {
				t.Errorf("%v: exit %d, %v: %s%s", args, code, err, out, stderr)
			}
		}
		if code := holds.Wait(); code != exit.Lost {
			t.Errorf("the holder exits with %d", code)
		}
	})
}

// conch lock says that it stops its command, whatever its label is. conch hold cannot stop its program.
func TestUnlockWarnsUnlessTheHolderStops(t *testing.T) {
	t.Parallel()
	conchtest.EachKind(t, func(t *testing.T, at conchtest.Peer) {
		holds := at.Lock("x", "--label", "web1", "--", "sh", "-c", "echo in; exec sleep 600")
		holds.Expect("in")
		if unlockWarns(t, at.Addr) {
			t.Error("conch lock is taken for a library")
		}
	})
	_, addr := conchtest.Alone(t)
	for _, flags := range [][]string{nil, {"--once", "1", "--program", "backup #12ab"}} {
		holds := child.Start(t, child.Self(append([]string{"hold", "x", "--label", "web1"}, flags...)...), "CONCH_ADDR="+addr)
		holds.Line() // the token
		if !unlockWarns(t, addr) {
			t.Errorf("conch hold %v is taken for a command", flags)
		}
		_ = holds.In.Close() // It may have ended already.
		holds.Wait()
	}
}

// unlockWarns ends the hold of x, and reports whether that warns of a holder that may go on.
func unlockWarns(t *testing.T, addr string) bool {
	t.Helper()
	code, _, stderr := runConch(t, "unlock", "x", "--force", "--reason", "it hangs", "--addr", addr)
	if code != exit.OK {
		t.Fatalf("exit %d: %s", code, stderr)
	}
	return strings.Contains(stderr, "stops no thread")
}

// An operator sees who holds a lock, asks for it, and ends the hold, from a shell.
func TestSeeAndSteer(t *testing.T) {
	t.Parallel()
	_, addr := conchtest.Alone(t)
	conchtest.Wait(t, "the peer to grant locks", func() bool { code, _, _ := runConch(t, "status", "--addr", addr); return code == exit.OK })
	if _, out, _ := runConch(t, "status", "--addr", addr); !strings.Contains(out, "peer a of cluster conch, running for ") || !strings.Contains(out, "locks can be acquired: 1 voter, not encrypted, survives no failure") || !strings.Contains(out, "no lock is held") {
		t.Errorf("status: %s", out)
	}
	seeAndSteer(t, addr, holdkind.Plain)
}

func TestSeeAndSteerEachKind(t *testing.T) {
	longtest.Skip(t) // A long lease learns of force at its next renewal.
	t.Parallel()
	conchtest.EachKind(t, func(t *testing.T, at conchtest.Peer) {
		at.Kind.Mutex(t, at.Client, "x")
		seeAndSteer(t, at.Addr, at.Kind)
	})
}

func seeAndSteer(t *testing.T, addr string, kind holdkind.Kind) {
	ask := func(want int, args ...string) string {
		t.Helper()
		code, out, err := runConch(t, append(args, "--addr", addr)...)
		if code != want {
			t.Errorf("%v: exit %d, want %d: %s%s", args, code, want, out, err)
		}
		return out + err
	}
	until, stop := watchWhy(t, addr)
	defer stop()
	asked := filepath.Join(t.TempDir(), "asked")
	flags, canAsk := kind.Flags(), kind.AskError() == nil
	if canAsk {
		flags = append(flags, "--on-ask", "usr1")
	}
	holds := conchtest.StartLock(t, addr, slices.Concat(flags, []string{"x", "--label", "the job", "--shell", "--", "trap 'touch " + asked + "' USR1; while :; do sleep 60; done"})...)
	until("the holder", func(l view.Lock) bool { return l.Holder != nil && l.Holder.Label == "the job" })
	awaitCompletion(t, addr, "x")
	waits := conchtest.StartLock(t, addr, "x", "--label", "the next", "--", "true")
	until("who waits", func(l view.Lock) bool { return len(l.Waiters) == 1 })
	for _, c := range []struct{ cmd, want string }{
		{"locks", "the job"}, {"why x", "1  peer a"}, {"why x", "the next"}, {"why x\u00a0", "the next"}, {"why y", "is not held"}, {"locks --json", `"label": "the job"`}, {"status --json", `"algorithm":`},
	} {
		if out := ask(exit.OK, strings.Split(c.cmd, " ")...); !strings.Contains(out, c.want) {
			t.Errorf("%s: %s", c.cmd, out)
		}
	}
	steerRefuses(t, ask)
	if canAsk {
		if out := ask(exit.OK, "ask", "x ", "--reason", "the disk", "--by", "me"); !strings.Contains(out, "x: asked the job on "+label.Host()+", with token ") || !strings.Contains(out, ", through peer a") {
			t.Errorf("ask: %s", out)
		}
		conchtest.Wait(t, "the command to be asked", func() bool { _, err := os.Stat(asked); return err == nil })
	}
	free, audited := "The lock is free when the owner releases it", 2
	if kind == holdkind.Plain {
		free = "The lock is free in "
	}
	if kind == holdkind.Step { // Both the reservation and the step are ended.
		audited++
	}
	if out := ask(exit.OK, "unlock", "x", "--force", "--reason", "it hangs", "--by", "me"); !strings.Contains(out, free) {
		t.Errorf("unlock: %s", out)
	}
	if code := holds.Wait(); code != exit.Lost || !strings.Contains(holds.Err.String(), "me forced an unlock: it hangs") {
		t.Errorf("who held it: exit %d, %s", code, holds.Err.String())
	}
	if canAsk && !strings.Contains(holds.Err.String(), `me asks for lock "x": the disk`) {
		t.Errorf("who held it was not asked: %s%s", holds.Out.String(), holds.Err.String())
	}
	if kind == holdkind.Step {
		ask(exit.OK, "release", "x", "--owner", holdkind.Owner)
	}
	if code := waits.Wait(); code != exit.OK {
		t.Errorf("who waited: exit %d, %s", code, waits.Err.String())
	}
	text, err := os.ReadFile(filepath.Join(filepath.Dir(strings.TrimPrefix(addr, "unix:")), "audit.log"))
	if err != nil || strings.Count(string(text), "it hangs") != audited {
		t.Errorf("the audit log: %s, %v", text, err)
	}
}

// watchWhy follows the lock x with conch why --watch. The function until waits for a view that fits.
func watchWhy(t *testing.T, addr string) (until func(what string, so func(view.Lock) bool), stop func()) {
	watch := exec.Command(os.Args[0], "why", "x", "--watch", "--json", "--addr", addr)
	pipe, err := watch.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := watch.Start(); err != nil {
		t.Fatal(err)
	}
	lines := bufio.NewScanner(pipe)
	until = func(what string, so func(l view.Lock) bool) {
		t.Helper()
		for lines.Scan() {
			var v view.View
			if err := json.Unmarshal(lines.Bytes(), &v); err != nil {
				t.Fatalf("%v: %s", err, lines.Text())
			}
			if so(v.Lock("x")) {
				return
			}
		}
		t.Fatalf("why --watch has ended without %s", what)
	}
	return until, func() {
		_ = watch.Process.Signal(os.Interrupt)
		for lines.Scan() {
		}
		if err := watch.Wait(); err != nil {
			t.Errorf("why --watch: %v", err)
		}
	}
}

// awaitCompletion waits until a shell is offered the name of a lock. On a busy machine, a single try
// may give up.
func awaitCompletion(t *testing.T, addr, lock string) {
	t.Helper()
	conchtest.Wait(t, "the lock's name to be completed", func() bool {
		_, out, _ := runConch(t, "__complete", "why", "--addr", addr, "")
		return strings.HasPrefix(out, lock+"\n")
	})
}

// steerRefuses tries what tells nobody anything.
func steerRefuses(t *testing.T, ask func(want int, args ...string) string) {
	t.Helper()
	for _, c := range []struct {
		cmd, want string
		code      int
	}{
		{"unlock x", "use --force to end its hold anyway", exit.Misused},
		{"unlock x --force", "--reason is required", exit.Misused},
		{"unlock x --force --reason r --token 5", "it is held with another token", exit.False},
		{"unlock y --force --reason r", "nobody holds it", exit.False},
		{"ask y", "nobody holds it", exit.False},
		{"ask x --by \x01", "--by", exit.Misused},
		{"why \x01", "lock name", exit.Misused},
		{"lock x --on-ask KILL -- true", "use one of HUP", exit.Misused},
	} {
		if out := ask(c.code, strings.Split(c.cmd, " ")...); !strings.Contains(out, c.want) {
			t.Errorf("%s: %s", c.cmd, out)
		}
	}
	for _, cmd := range []string{"status", "locks", "why x", "ask x", "unlock x --force --reason r"} {
		if code, _, err := runConch(t, append(strings.Split(cmd, " "), "--addr", "unix:/nowhere")...); code != exit.NoPeer || !strings.Contains(err, "start one with conch peer") {
			t.Errorf("%s without a peer: exit %d, %s", cmd, code, err)
		}
	}
}

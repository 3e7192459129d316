//go:build unix

package ask

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/conchlock/conch/cmd/conch/conchtest"
	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/cmd/conch/settings"
)

// asker returns a function that runs a command line at a peer, and checks its code and what it prints.
func asker(t *testing.T, addr string) func(code int, want string, args ...string) {
	return func(code int, want string, args ...string) {
		t.Helper()
		if got, out, err := runConch(t, append(args, "--addr", addr)...); got != code || !strings.Contains(out+err, want) {
			t.Errorf("%v: exit %d, want %d and %q: %s%s", args, got, code, want, out, err)
		}
	}
}

func TestRecordCommands(t *testing.T) {
	t.Parallel()
	conchtest.EachKind(t, func(t *testing.T, at conchtest.Peer) {
		ask, file := asker(t, at.Addr), filepath.Join(t.TempDir(), "saved")
		ask(exit.OK, "no job is known", "jobs")
		ask(exit.OK, `"jobs": []`, "jobs", "--json")
		if at.Lock("good", "--once", "1", "--", "true").Wait() != 0 || at.Lock("bad", "--every", "24h", "--", "sh", "-c", "exit 3").Wait() != 3 {
			t.Fatal("the jobs have not run")
		}
		at.Release("good")
		ask(exit.OK, "ago, exit 3", "jobs")
		ask(exit.OK, `"exit_code": 3`, "jobs", "ba", "--json")
		ask(exit.False, "", "note", "get", "good")
		ask(exit.OK, "", "note", "set", "good", "a note")
		ask(exit.Misused, "conch note rm", "note", "set", "good", "")
		ask(exit.OK, "saved the records of 2 locks", "backup", file)
		ask(exit.False, "cannot be written", "backup", filepath.Join(file+".missing", "saved"))

		ask(exit.Misused, "the key is empty", "jobs", "forget", "good", "")
		ask(exit.False, `no run with the key "2"`, "jobs", "forget", "good", "2")
		ask(exit.OK, "1 is forgotten", "jobs", "forget", "good", "1")
		ask(exit.OK, "", "note", "rm", "good")
		ask(exit.OK, "no job is known", "jobs", "good")
		_, input := conchtest.Holding(t, at.Addr, at.Args("x")[1:]...)
		ask(exit.NotAcquired, "conch why shows the cause", "note", "set", "x", "no", "--wait", "1s")
		input.Close()

		_, other := conchtest.Alone(t)
		ask = asker(t, other)
		ask(exit.False, "nothing was changed", "restore", os.Args[0])
		ask(exit.OK, "restored the records of 2 locks", "restore", file)
		ask(exit.OK, "a note", "note", "get", "good")
	})
}

// The command of conch lock finds its hold and its peer, and fails once the hold is over.
func TestNoteInsideLock(t *testing.T) {
	t.Parallel()
	conchtest.EachKind(t, func(t *testing.T, at conchtest.Peer) {
		script := `echo one | "$0" note set 'x y' && "$0" note get 'x y' && "$0" note rm 'x y' && ! "$0" note get 'x y' && printf %s "$CONCH_HELD_BY"`
		r := conchtest.StartLock(t, "unix:"+filepath.Join(t.TempDir(), "nobody"), at.Args("x y", "--addr", at.Addr, "--", "sh", "-c", script, os.Args[0])...)
		code := r.Wait()
		held, ok := strings.CutPrefix(r.Out.String(), "one\n")
		if code != 0 || !ok {
			t.Fatalf("exit %d: %s%s", code, r.Out.String(), r.Err.String())
		}
		late := at.Lock("other", "--", "env", settings.HeldByEnv+"="+held, os.Args[0], "note", "set", "x y", "late")
		if code := late.Wait(); code != exit.Lost {
			t.Errorf("after the hold: exit %d, %s", code, late.Err.String())
		}
		asker(t, at.Addr)(exit.False, "", "note", "get", "x y")
	})
}

package command

import (
	"testing"

	"golang.org/x/sys/unix"

	"github.com/conchlock/conch/internal/testkit/longtest"
)

// startStopped starts a command that stops itself where no shell could continue it.
func startStopped(t *testing.T, ttl, script string) (r *run, command int) {
	t.Helper()
	r = startRun(t, []string{"COMMAND_TTL=" + ttl}, "bash", "-c", script)
	command = r.pid()
	eventually(t, "the command has stopped", func() bool { return state(command) == 'T' })
	return r, command
}

// TestStopWithoutJobControl: where no shell could continue it, Ctrl-Z and the like do not
// stop a command, as without us; who sends SIGSTOP means it.
func TestStopWithoutJobControl(t *testing.T) {
	r, command := startStopped(t, "60s", `kill -TSTP $$; echo $$; kill -STOP $$; echo on; exit 4`)
	if s := state(command); s != 'T' {
		t.Errorf("its state is %c", s)
	}
	r.signal(unix.SIGCONT)
	r.expect(1, "on")
	if got := r.wait(); got.Code != 4 || got.Lost {
		t.Errorf("%+v", got)
	}
}

// TestStoppedWithoutJobControl: a stopped command keeps the others out no longer than its
// lease would last if nobody renewed it.
func TestStoppedWithoutJobControl(t *testing.T) {
	longtest.Skip(t)
	for name, c := range map[string]struct {
		script string
		code   int
	}{
		"obeys":         {`trap 'exit 5' TERM; echo $$; kill -STOP $$; while :; do sleep 0.1; done`, 5},
		"does not care": {`trap '' TERM; echo $$; kill -STOP $$; exec sleep 1000`, 137},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r, _ := startStopped(t, "3s", c.script)
			if got := r.wait(); got.Code != c.code || !got.Lost {
				t.Errorf("%+v, want code %d", got, c.code)
			}
		})
	}
}

// TestTerminateStopped: SIGTERM and SIGHUP end also a command that is stopped.
func TestTerminateStopped(t *testing.T) {
	t.Parallel()
	for _, sig := range []unix.Signal{unix.SIGTERM, unix.SIGHUP} {
		r, _ := startStopped(t, "60s", `echo $$; kill -STOP $$; exec sleep 1000`)
		r.signal(sig)
		if got := r.wait(); got.Code != 128+int(sig) || got.Lost {
			t.Errorf("%v: %+v", sig, got)
		}
	}
}

package command

import (
	"os"
	"testing"

	"golang.org/x/sys/unix"
)

// shellNamed returns the path of a shell whose processes have the given name.
func shellNamed(t *testing.T, name string) string {
	path := t.TempDir() + "/" + name
	if err := os.Symlink("/bin/sh", path); err != nil {
		t.Fatal(err)
	}
	return path
}

// startWithAgent runs a script that starts a stand-in for gpg-agent, and work in the background. It
// returns when the script has ended.
func startWithAgent(t *testing.T) (r *run, agent, work int) {
	const script = `mkfifo "$0.in"; echo $(setsid -w "$0" -c '(exec >&-; read -r _ <"$0.in") & echo $!'); setsid sleep 1000 & echo $!; exit 3`
	r = startRun(t, nil, "sh", "-c", script, shellNamed(t, "gpg-agent"))
	agent, work = r.pid(), r.pid()
	r.warning()
	return r, agent, work
}

func TestAgentIsLeftRunning(t *testing.T) {
	t.Parallel()
	r, agent, work := startWithAgent(t)
	_ = unix.Kill(work, unix.SIGKILL)
	if got := r.report(); got.Code != 3 || got.Lost || !spared(t, agent) {
		t.Fatalf("%+v; the agent's state is %q", got, state(agent))
	}
	_ = unix.Kill(agent, unix.SIGKILL)
}

func TestAgentEndsWithTheJob(t *testing.T) {
	t.Parallel()
	for _, order := range []string{"cancel", "end"} {
		r, agent, _ := startWithAgent(t)
		r.order(order)
		if r.wait(); spared(t, agent) {
			t.Errorf("the agent lives after %q", order)
		}
	}
}

// In "ssh-agent work &", the process that becomes the work has the agent's name at first.
func TestWorkBehindAgentIsAwaited(t *testing.T) {
	t.Parallel()
	const script = `mkfifo "$0.in"; echo $(setsid -f "$0" -c 'echo $$; exec >&-; read -r _ <"$0.in"')`
	for _, name := range []string{"ssh-agent", "gpg-agent"} {
		r := startRun(t, nil, "sh", "-c", script, shellNamed(t, name))
		work := r.pid()
		r.warning()
		_ = unix.Kill(work, unix.SIGKILL)
		r.wait()
	}
}

func TestAgentAsCommand(t *testing.T) {
	for _, c := range []struct {
		spec    Spec
		awaited bool
	}{
		{Spec{Args: []string{"./backup"}}, false},
		{Spec{Args: []string{"/usr/bin/ssh-agent", "-s"}}, true},
		{Spec{Args: []string{"exec ssh-agent -a /run/agent"}, Shell: true}, true},
		{Spec{Args: []string{"ssh-agent -a sock; ls /usr/bin/ssh-agent"}, Shell: true}, false},
	} {
		if got := len(c.spec.awaited([]process{{name: "ssh-agent", forked: true}})) > 0; got != c.awaited {
			t.Errorf("%q waits for the agent: %t", c.spec.Args, got)
		}
	}
}

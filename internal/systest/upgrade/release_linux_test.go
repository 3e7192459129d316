package upgrade

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/conchlock/conch/internal/testkit/child"
)

// root is the root of the checkout.
const root = "../../.."

// A release is a source tree, and the command that was built from it.
type release struct {
	name    string
	source  string
	command string
	pycache string // Python would otherwise write into the source tree, or compile at each start.
}

// buildPrevious builds the previous release from the git history.
func buildPrevious(t *testing.T) *release {
	commit, err := os.ReadFile(filepath.Join(root, ".ci/previous-release"))
	check(t, err)

	archive, source := filepath.Join(t.TempDir(), "source.tar"), t.TempDir()
	child.Start(t, exec.Command("git", "-c", "safe.directory=*", "-C", root, "archive", "-o", archive, strings.TrimSpace(string(commit)))).Finish()
	child.Start(t, exec.Command("tar", "-xf", archive, "-C", source)).Finish()
	return build(t, "previous", source)
}

func build(t *testing.T, name, source string) *release {
	r := &release{name: name, source: source, command: filepath.Join(t.TempDir(), "conch"), pycache: t.TempDir()}
	if out, err := exec.Command("go", "build", "-C", source, "-buildvcs=false", "-o", r.command, "./cmd/conch").CombinedOutput(); err != nil {
		t.Fatalf("building the %s release: %v\n%s", name, err, out)
	}
	return r
}

// start starts the release's command. It knows no peer but the one that env names.
func (r *release) start(t *testing.T, env []string, args ...string) *child.Process {
	t.Helper()
	return start(t, env, r.command, args...)
}

// run returns the standard output of a command that must succeed.
func (r *release) run(t *testing.T, env []string, args ...string) string {
	t.Helper()
	p := r.start(t, env, args...)
	p.Finish()
	return p.Out.String()
}

// ask decodes the output of a command with --json.
func ask[T any](t *testing.T, r *release, env []string, args ...string) (answer T) {
	t.Helper()
	check(t, json.Unmarshal([]byte(r.run(t, env, append(args, "--json")...)), &answer))
	return answer
}

// A client is a release's command, which uses its Go client, or its Python package.
type client struct {
	*release
	python bool
}

func (c client) String() string {
	if c.python {
		return c.name + "-python"
	}
	return c.name + "-command"
}

// An action is what a client does with a lock. Once it has the lock, it prints the token, and keeps the
// lock until its input ends. It then exits with 0 unless it has lost the lock.
type action string

const (
	hold     action = "hold"
	share    action = "share"
	lease    action = "lease" // with a long lease
	try      action = "try"
	job      action = "job"     // with a key
	limited  action = "limited" // a job with a key and two attempts
	readNote action = "note"    // prints the note instead of a token
)

// exitDone is the exit code of a limited job whose key has succeeded before.
const exitDone = 9

// do starts an action. Only a job has a key.
func (c client) do(t *testing.T, env []string, a action, lock string, key ...string) *child.Process {
	t.Helper()
	if c.python {
		env = append(slices.Clip(env), "PYTHONPATH="+filepath.Join(c.source, "clients/python/src"), "PYTHONPYCACHEPREFIX="+c.pycache, "PYTHONDONTWRITEBYTECODE=")
		return start(t, env, "python3", append([]string{"testdata/client.py", string(a), lock}, key...)...)
	}

	args := []string{"lock", lock}
	switch a {
	case readNote:
		return c.start(t, env, "note", "get", lock)
	case share:
		args = append(args, "--shared")
	case lease:
		args = append(args, "--lease", "1m")
	case try:
		args = append(args, "--try")
	case job:
		args = append(args, "--once", key[0])
	case limited:
		args = append(args, "--once", key[0], "--attempts", "2", "--code-done", strconv.Itoa(exitDone))
	}
	return c.start(t, env, append(args, "--", "sh", "-c", "echo $CONCH_TOKEN; exec cat")...)
}

// tokenOf waits until a client has its lock, and returns the token.
func tokenOf(t *testing.T, p *child.Process) uint64 {
	t.Helper()
	token, err := strconv.ParseUint(p.Line(), 10, 64)
	check(t, err)
	return token
}

// These exit codes are the same in both releases.
const (
	exitNotAcquired = 73
	exitDenied      = 77
)

// exits ends the input of a process, and expects an exit code.
func exits(t *testing.T, p *child.Process, code int) {
	t.Helper()
	_ = p.In.Close() // It is closed already if the process has ended.
	p.Exits(code)
}

// start starts a program without the settings of Conch that the test has inherited.
func start(t *testing.T, env []string, program string, args ...string) *child.Process {
	t.Helper()
	cmd := exec.Command(program, args...)
	cmd.Env = slices.DeleteFunc(os.Environ(), func(entry string) bool { return strings.HasPrefix(entry, "CONCH_") })
	return child.Start(t, cmd, env...)
}

// write stores a text in a new file, and returns its path.
func write(t *testing.T, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "file")
	check(t, os.WriteFile(path, []byte(text), 0o600))
	return path
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

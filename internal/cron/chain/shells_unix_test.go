//go:build unix

package chain

import (
	"bytes"
	"context"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

// mocks returns the only programs that the lines of these tests can call. BusyBox may prefer its own applet
// to a program of the same name, so the lines call grep, diff and cmp by their paths. Any time will do.
func mocks() map[string]string {
	const pass = `while IFS= read -r line; do printf '> %s\n' "$line"; done; `
	return map[string]string{
		"emit":    `printf '[%s]\n' "$@" "${V-}" "$PWD"`,
		"pass":    pass + `printf '[%s]\n' "$@"`,
		"warn":    pass + `echo warning >&2`,
		"inspect": pass + `unset _ SHLVL; export -p; umask; for n in 3 4 5 6 7 8 9; do (: >&$n) 2>/dev/null && echo open $n; done; :`,
		"quit":    pass + `exit $1`,
		"grep":    pass + `exit $1`,
		"diff":    pass + `exit $1`,
		"cmp":     pass + `exit $1`,
		"time":    `[ "$1" != -p ] || shift; "$@"; code=$?; echo timed by the program >&2; exit $code`,
		"under":   `"$@"`,
		"first":   `read -r line; echo "$line"`,
		"flood":   `while echo line; do :; done`,
		"fetch":   `trap '' PIPE; while echo line 2>/dev/null; do :; done; exit 23`,
		"die":     `kill -KILL $$`,
	}
}

// A shell runs lines in a directory of the test.
type shell struct {
	t               *testing.T
	path, bin, work string
	isDash          bool
}

// eachShell runs a test under dash, bash and BusyBox, and under a bash that is called sh.
func eachShell(t *testing.T, test func(t *testing.T, sh shell)) {
	bin := t.TempDir()
	for name, text := range mocks() {
		must(t, os.WriteFile(filepath.Join(bin, name), []byte("#!/bin/sh\n"+text+"\n"), 0o700))
	}

	for _, c := range []struct{ program, name string }{{"dash", "sh"}, {"bash", "bash"}, {"bash", "sh"}, {"busybox", "sh"}} {
		t.Run(c.program+" as "+c.name, func(t *testing.T) {
			program, err := exec.LookPath(c.program)
			if err != nil {
				t.Skip(err)
			}
			t.Parallel()

			dir := t.TempDir()
			sh := shell{t, filepath.Join(dir, c.name), bin, filepath.Join(dir, "work"), c.program == "dash"}
			must(t, os.Symlink(program, sh.path))
			test(t, sh)
		})
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// An outcome is all that a line has done.
type outcome struct {
	code           int
	output, errors string // The lines of the errors are sorted, because the commands of a pipeline share them.
	files          string
}

func (sh shell) rewrite(line string) Script {
	return Rewrite(Job{Command: line, Shell: sh.path, IsDash: sh.isDash, AwaitsBackground: true})
}

// run runs a script in a fresh directory, and waits for its background processes, too.
func (sh shell) run(script Script) outcome {
	must(sh.t, os.RemoveAll(sh.work))
	must(sh.t, os.MkdirAll(filepath.Join(sh.work, "sub"), 0o700))
	must(sh.t, os.WriteFile(filepath.Join(sh.work, "input"), []byte("from a file\n"), 0o600))
	must(sh.t, os.WriteFile(filepath.Join(sh.work, "library"), []byte("careful() { pass; quit 4; emit careless; }\n"), 0o600))

	// Every process inherits this pipe, so it ends with the last of them.
	running, inherited, err := os.Pipe()
	must(sh.t, err)
	defer func() { must(sh.t, running.Close()) }()

	ctx, cancel := context.WithTimeout(sh.t.Context(), time.Minute)
	defer cancel()
	var output, errors bytes.Buffer
	cmd := exec.CommandContext(ctx, sh.path, "-c", script.Command)
	cmd.Env = append([]string{"PATH=" + sh.bin, "BIN=" + sh.bin, "WORK=" + sh.work, "HOME=" + sh.work, "V=inherited"}, script.Env...)
	cmd.Env = append(cmd.Env, "TIMEFORMAT=timed by bash", "TIME=timed by BusyBox") // Real times would differ between runs.
	cmd.Dir, cmd.ExtraFiles, cmd.WaitDelay = sh.work, []*os.File{inherited}, time.Minute
	cmd.Stdin, cmd.Stdout, cmd.Stderr = strings.NewReader("from the caller\n"), &output, &errors
	must(sh.t, cmd.Start())
	must(sh.t, inherited.Close())

	_ = cmd.Wait() // The outcome has the exit code.
	must(sh.t, ctx.Err())
	_, err = io.Copy(io.Discard, running)
	must(sh.t, err)

	sorted := strings.Join(slices.Sorted(strings.Lines(errors.String())), "")
	return outcome{cmd.ProcessState.ExitCode(), output.String(), sorted, sh.files()}
}

func (sh shell) files() (text string) {
	work := os.DirFS(sh.work)
	must(sh.t, fs.WalkDir(work, ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		content, err := fs.ReadFile(work, name)
		text += name + ": " + string(content) + "\n"
		return err
	}))
	return text
}

func TestExitCodes(t *testing.T) {
	eachShell(t, func(t *testing.T, sh shell) {
		for line, want := range map[string]int{
			"quit 3 | pass >new && emit >replaced": 3,
			"quit 3 | quit 4 | pass":               4,
			"quit 3 | $BIN/grep 0 >new":            3,
			"missing | pass":                       127,
			"emit | $BIN/grep 2 | pass":            2,
			"emit | $BIN/grep 1 >new":              1,
			"quit 3 &":                             3,
			"quit 3 | pass && emit >replaced &# c": 3,
			"quit 3 &>log":                         3,
			"{ quit 3 || true; } | pass":           0,

			// Only the first word says that a command compares, lists processes or sets a trap.
			"quit 1 diff | pass >new && emit >replaced":      1,
			"quit 1 /srv/cmp | pass >new && emit >replaced":  1,
			"quit 3 ps | pass >new && emit >replaced":        3,
			"quit 3 snmp-trap | pass >new && emit >replaced": 3,
			"under $BIN/diff 1 | pass":                       1,
			"{ under $BIN/diff 1 || true; } | pass":          0,
			"$BIN/diff 1 | pass":                             0,
			`V=1 "$BIN/cmp" 1 | pass`:                        0,
			"$BIN/diff 2 | pass":                             2,

			// A final filter hides no failure, and its own exit code still counts.
			"quit 3 2>&1 | $BIN/grep 0 -v":  3,
			"emit | $BIN/grep 1 -v":         1,
			"quit 3 | $BIN/grep 0 -v -q":    0,
			"quit 3 | $BIN/grep 0 -v && : ": 0,

			"time quit 3 | pass >new && emit >replaced": 3,
			"time -p quit 3 | pass":                     3,
			"quit 3 | time pass":                        3,
			"time emit && quit 3 | pass":                3,
			"time quit 3 &":                             3,

			// After a redirection, a keyword is an ordinary word.
			"2>&1 time quit 3 | pass >new && emit >replaced": 3,
			"quit 3 | >'a b' time pass && emit >replaced":    3,
			`2>"$WORK/log" export V=1 && quit 3 | pass`:      3,
			"2>$(echo a).log time quit 3 | pass":             3,
			"2>log time emit | time pass && quit 3 | pass":   3,

			// A reader may leave early, and only its writers are excused.
			"flood | first":                         0,
			"set -e; flood | pass | first":          0,
			"fetch | first | pass":                  0,
			"flood | first | quit 5 | pass":         5,
			"flood | first && quit 6 | pass":        6,
			"emit | $BIN/grep 1 | pass && :":        0,
			`emit | "$BIN/grep" 1 | pass`:           0,
			"emit | under $BIN/grep 1 | pass":       0,
			"GREP=$BIN/grep; emit | $GREP 1 | pass": 0,
			"IFS=0123; emit | quit 10 | pass":       10,
		} {
			got := sh.run(sh.rewrite(line))
			if got.code != want || strings.Contains(got.files, "replaced") {
				t.Errorf("%s: got %+v, want exit code %d", line, got, want)
			}
		}
	})
}

// The last command prints its warning when its input has ended, so the times follow it only if they cover it.
func TestBashTimesTheWholePipeline(t *testing.T) {
	eachShell(t, func(t *testing.T, sh shell) {
		if filepath.Base(sh.path) != "bash" {
			t.Skip("only a shell that is called bash is known to have the keyword")
		}
		script := sh.rewrite("exec 2>&1; time emit | warn && emit next")
		if got := sh.run(script); !script.IsRewritten() || !strings.Contains(got.output, "warning\ntimed by bash\n[next]") {
			t.Errorf("got %+v", got)
		}
	})
}

// Bash gives its input to a lone pipeline in the background, unless it times that pipeline.
func TestBackgroundGetsTheInputThatItWouldGet(t *testing.T) {
	eachShell(t, func(t *testing.T, sh shell) {
		for _, line := range []string{"pass | pass &", "time pass | pass &", "time -p pass | pass &", "2>&1 time pass | pass &"} {
			if got, want := sh.run(sh.rewrite(line)), sh.run(Script{Command: line}); got.output != want.output {
				t.Errorf("%s: got %q, want %q", line, got.output, want.output)
			}
		}
	})
}

// The waiting shell gets each signal that is passed on to the job's processes.
func TestWaitOutlastsASignalForTheChain(t *testing.T) {
	eachShell(t, func(t *testing.T, sh shell) {
		script := sh.rewrite("emit >done &")
		script.Env[0] += "; kill -USR1 $$; kill -USR2 $$" // The shell is still set up as during its wait.
		if got := sh.run(script); got.code != 0 {
			t.Errorf("got %+v", got)
		}
	})
}

func TestKilledCommandIsNotQuoted(t *testing.T) {
	eachShell(t, func(t *testing.T, sh shell) {
		for _, line := range []string{"PASSWORD=swordfish die | pass", "PASSWORD=swordfish die &", "PASSWORD=swordfish die | pass &"} {
			if got := sh.run(sh.rewrite(line)); got.code != 137 || strings.Contains(got.errors, "swordfish") {
				t.Errorf("%s: got %+v", line, got)
			}
		}
	})
}

func TestErrorsStillEndTheLine(t *testing.T) {
	eachShell(t, func(t *testing.T, sh shell) {
		for _, line := range []string{
			"day=08; last=$((day - 1)); emit | pass >new && quit 0 >replaced",
			"set -u; : $UNSET; emit | pass >new && quit 0 >replaced",
			". ./missing; emit | pass >new && quit 0 >replaced",
			"emit !(old) | pass >new && quit 0 >replaced",
		} {
			got, want := sh.run(sh.rewrite(line)), sh.run(Script{Command: line})
			if got.code != want.code || got.files != want.files {
				t.Errorf("%s:\n got %+v\nwant %+v", line, got, want)
			}
		}
	})
}

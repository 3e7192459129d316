//go:build unix

package chain

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/conchlock/conch/internal/testkit/longtest"
)

// TestGeneratedLines compares the output, the files and the exit code of a rewritten line with those of the
// plain line. If the line hides a failure, they must be those of the plain line up to that failure.
func TestGeneratedLines(t *testing.T) {
	eachShell(t, func(t *testing.T, sh shell) {
		seeds, rewritten := longtest.Rounds[uint64](8, 100, 2000), uint64(0)
		for seed := range seeds {
			g := generator{rng: rand.New(rand.NewPCG(seed, 1))}
			line, reference := g.line()
			script := sh.rewrite(line)
			if script.IsRewritten() {
				rewritten++
			}

			if got, want := sh.run(script), sh.run(Script{Command: reference}); got != want {
				t.Errorf("seed %d: %s\n got %+v\nwant %+v\nas from: %s", seed, line, got, want, reference)
			}
		}
		if rewritten < seeds*2/3 {
			t.Errorf("only %d of %d lines were rewritten, so the test shows little", rewritten, seeds)
		}
	})
}

// A generator makes one line. No outcome depends on a race: each reader takes all of its input, and each
// redirection has a file of its own.
type generator struct {
	rng   *rand.Rand
	files int
}

func (g *generator) oneOf(choices ...string) string { return choices[g.rng.IntN(len(choices))] }

func (g *generator) oneIn(n int) bool { return g.rng.IntN(n) == 0 }

// line returns a line, and a reference that does under a plain shell what the line must do as a job.
func (g *generator) line() (line, reference string) {
	line = `. "$WORK/library"; `
	for range g.rng.IntN(3) {
		line += g.oneOf(
			"set -e", "set -e", "set -u", "set -a", "set -f", "set -C", "set -- 'a b' c", "IFS=:", "umask 027", "cd sub/..",
			"V='one two'", "export W=exported", "quit 3", "emit | pass", "exec >"+g.file(), "echo() { emit logged; }",
		) + "; "
	}

	inBackground := g.oneIn(4)
	hiddenAt := g.rng.IntN(8) // It is often behind the end of the chain.
	pipelines := 1 + g.rng.IntN(4)
	for i := range pipelines {
		if i > 0 {
			line += g.oneOf(" && ", "&&")
		}
		if i != hiddenAt {
			line += g.pipeline(inBackground, i == pipelines-1)
			continue
		}

		code := 1
		if g.oneIn(2) {
			code += g.rng.IntN(125)
		}
		line += g.hidingPipeline(code, i == pipelines-1)
		switch {
		case !inBackground:
			reference = fmt.Sprintf("%s && (exit %d)", line, code)
		case pipelines == 1: // Before &, bash gives its input to a lone pipeline, but not to a list with &&.
			reference = fmt.Sprintf("%s & wait $! && (exit %d)", line, code)
		default:
			reference = fmt.Sprintf("%s && (exit %d) & wait $!", line, code)
		}
	}

	if inBackground {
		line += g.oneOf(" &", "&", " &# it's a comment")
	} else {
		line += g.oneOf("", "", ";", " ", " # a | comment &")
	}
	if reference == "" {
		return line, line
	}
	return line, reference
}

// hidingPipeline returns one that succeeds under a plain shell, although a command exits with the code.
func (g *generator) hidingPipeline(code int, endsChain bool) string {
	failing := fmt.Sprintf("quit %d %s", code, g.oneOf("", g.programName())) + g.redirection()
	last := g.oneOf("pass", "pass", "time pass")
	if endsChain && g.oneIn(2) {
		last = "$BIN/grep 0 -v"
	}
	return g.oneOf("", "", "time ") + g.oneOf("", "emit | ") + failing + " | " + last + g.redirection()
}

// pipeline returns one that hides no failure.
func (g *generator) pipeline(inBackground, endsChain bool) string {
	if g.oneIn(4) {
		return g.oneOf(`cd "$WORK/sub"`, `cd "$WORK"`, "V="+g.word(), `export V="$V!"`, ">"+g.file(), g.command("emit"))
	}

	text := g.oneOf(g.command("emit"), g.command("pass"), g.command("inspect"), `<"$WORK/input" pass`, `printf '%s\n' `+g.word())
	if g.oneIn(4) {
		text = "time " + g.oneOf("emit ", "pass ") + g.word() + g.redirection()
	}
	for range g.rng.IntN(3) {
		text += g.oneOf(" | ", "|") + g.command(g.oneOf("pass", "warn", "$BIN/grep 1", "$BIN/diff 1", "$BIN/cmp 1", "time pass"))
	}

	last := g.oneOf("pass", "warn", "inspect")
	if endsChain && g.oneIn(4) {
		last = "$BIN/grep 0 -v"
	}
	if !inBackground && g.oneIn(4) { // The plain line shows this failure, too.
		last = g.oneOf("quit 7", "careful", "careful", "$BIN/grep 1", "$BIN/grep 1 -v", "$BIN/diff 1")
	}
	return text + g.oneOf(" | ", "|") + g.command(last)
}

func (g *generator) command(program string) string {
	text := program
	for range g.rng.IntN(3) {
		text += " " + g.word()
	}
	if g.oneIn(5) {
		text = "V=" + g.word() + " " + text
	}

	if g.oneIn(5) {
		return g.redirection() + " " + text
	}
	return text + g.redirection()
}

// programName returns an argument that would have a special meaning as the first word of a command.
func (g *generator) programName() string {
	return g.oneOf("diff", "cmp", "/srv/diff", "ps", "/etc/ps/db.conf", "trap", "snmp-trap", "time")
}

func (g *generator) word() string {
	return g.oneOf(
		g.programName(),
		"plain", "größer", "''", `'a | b && c'`, `"it's &"`, `a\ b`, `\;`, `'#'`, `a#b`, `"\""`, `"a\\"`, `')'`, "%", "~", "[i]nput",
		"$V", `"$V"`, `"${V#i}"`, `"${UNSET:-a|b}"`, "$?", "$#", `"$*"`, `"$0"`, "$((1 | 2))",
		`"$(emit "a b" | pass)"`, "`emit x | pass`", "\"`emit \\`emit\\``\"", `"$(quit 1 </dev/null; emit on)"`,
	)
}

func (g *generator) redirection() string {
	return g.oneOf("", "", "", "", " >"+g.file(), " >>"+g.file(), " 2>"+g.file(), " 2>&1", " >&2", " >"+g.file()+" 2>&1", " 2>&1 >/dev/null", " 4>"+g.file())
}

func (g *generator) file() string {
	g.files++
	return fmt.Sprintf(g.oneOf("file%d", `'file %d'`, `"$WORK/file%d"`), g.files)
}

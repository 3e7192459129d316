package crontab

import (
	"io"
	"math"
	"path"
	"slices"
	"strings"

	"github.com/spf13/pflag"
	"mvdan.cc/sh/v3/syntax"
)

// A shellLine is the command of a job as its shell reads it. Only advice may depend on it: generated
// names are stored, so they must not change with the release of the parser.
type shellLine struct {
	job  *Job
	host Host
	tree *syntax.File

	calls      []*syntax.Stmt // all simple commands that have a word, at any depth
	workBegins uint           // offset of the first call that neither prepares nor tests
}

// parseShell returns nil for a job that has another kind of shell, no command, or a command that bash
// could not read.
func parseShell(j *Job, host Host) *shellLine {
	if !slices.Contains([]string{"sh", "dash", "bash"}, path.Base(j.shell)) {
		return nil
	}

	// The unit starts a runner only after --check has passed, so a fault of the parser must not fail it.
	defer func() { _ = recover() }()
	tree, err := syntax.NewParser().Parse(strings.NewReader(j.Command), "")
	if err != nil || len(tree.Stmts) == 0 {
		return nil
	}

	l := &shellLine{job: j, host: host, tree: tree, workBegins: math.MaxUint}
	for node := range syntax.Preorder(tree) {
		s, isStatement := node.(*syntax.Stmt)
		if !isStatement || len(l.words(s)) == 0 {
			continue
		}
		l.calls = append(l.calls, s)
		if !prepares(l.words(s)[0]) && !l.isTest(s) {
			l.workBegins = min(l.workBegins, s.Pos().Offset())
		}
	}
	return l
}

func (l *shellLine) underBash() bool { return path.Base(l.job.shell) == "bash" }

// variable returns the value that a variable has for the line.
func (l *shellLine) variable(name string) string {
	if value, isSet := l.job.variable(name); isSet {
		return value
	}
	return l.host.Env[name]
}

// words returns the words of a simple command as they are written, or nil for another statement.
func (l *shellLine) words(s *syntax.Stmt) []string {
	call, isCall := s.Cmd.(*syntax.CallExpr)
	if !isCall {
		return nil
	}
	var words []string
	for _, w := range call.Args {
		words = append(words, l.job.Command[w.Pos().Offset():w.End().Offset()])
	}
	return words
}

// isCall reports whether a statement runs one of the programs.
func (l *shellLine) isCall(s *syntax.Stmt, programs ...string) bool {
	words := l.words(s)
	return len(words) > 0 && slices.Contains(programs, path.Base(words[0]))
}

// isTest reports whether the exit code of a command answers a question.
func (l *shellLine) isTest(s *syntax.Stmt) bool {
	if _, isDoubleBracket := s.Cmd.(*syntax.TestClause); isDoubleBracket {
		return l.underBash()
	}
	return l.isCall(s, "test", "[", "pgrep", "pidof") || l.isGrep(s)
}

func (l *shellLine) isGrep(s *syntax.Stmt) bool {
	return l.isCall(s, "grep", "egrep", "fgrep", "zgrep")
}

func (l *shellLine) isQuietGrep(s *syntax.Stmt) bool {
	return l.isGrep(s) && l.hasOption(s, "q", "--quiet", "--silent")
}

// isSearch reports whether a command fails if it finds nothing, which may be the good case. A grep with -v
// does not count, because it passes on most of its input, such as a dump.
func (l *shellLine) isSearch(s *syntax.Stmt) bool {
	keepsMatches := l.isGrep(s) && !l.hasOption(s, "v", "--invert-match")
	return keepsMatches || l.isCall(s, "pgrep", "pidof")
}

func (l *shellLine) hasOption(s *syntax.Stmt, letter string, long ...string) bool {
	return slices.ContainsFunc(l.words(s), func(word string) bool {
		isShortOption := strings.HasPrefix(word, "-") && !strings.HasPrefix(word, "--")
		return slices.Contains(long, word) || (isShortOption && strings.Contains(word, letter))
	})
}

// A flockCall is a call of flock that runs a command.
type flockCall struct {
	file          string
	failsIfLocked bool
}

// flock reads a call of flock. For any other statement, and in doubt, it returns the zero value.
func (l *shellLine) flock(s *syntax.Stmt) flockCall {
	if !l.isCall(s, "flock") {
		return flockCall{}
	}

	flags := pflag.NewFlagSet("flock", pflag.ContinueOnError)
	flags.SetOutput(io.Discard)
	flags.SetInterspersed(false)
	for name, letter := range map[string]string{
		"nonblock": "n", "nb": "", "shared": "s", "exclusive": "x", "e": "e", "close": "o", "no-fork": "F", "verbose": "",
	} {
		flags.BoolP(name, letter, false, "")
	}
	for name, letter := range map[string]string{"timeout": "w", "wait": "", "conflict-exit-code": "E"} {
		flags.StringP(name, letter, "", "")
	}
	err := flags.Parse(l.words(s)[1:])
	if err != nil || flags.NArg() < 2 { // A sole argument is a descriptor, whose file is unknown.
		return flockCall{}
	}

	givesUp := slices.ContainsFunc([]string{"nonblock", "nb", "timeout", "wait"}, flags.Changed)
	return flockCall{file: flags.Arg(0), failsIfLocked: givesUp && !flags.Changed("conflict-exit-code")}
}

// lockFiles returns the files that the line locks with flock.
func (l *shellLine) lockFiles() map[string]bool {
	files := map[string]bool{}
	for _, s := range l.calls {
		if file := l.flock(s).file; file != "" {
			files[file] = true
		}
	}
	return files
}

// redirectsBoth reports whether a statement has &> or &>>.
func redirectsBoth(s *syntax.Stmt) bool {
	return slices.ContainsFunc(s.Redirs, func(r *syntax.Redirect) bool { return r.Op == syntax.RdrAll || r.Op == syntax.AppAll })
}

// firstCommand returns the statement that stands before all &&, || and |.
func firstCommand(s *syntax.Stmt) *syntax.Stmt {
	if c, isBinary := s.Cmd.(*syntax.BinaryCmd); isBinary {
		return firstCommand(c.X)
	}
	return s
}

// lastCommand returns the statement with which a chain or a group of commands ends.
func lastCommand(s *syntax.Stmt) *syntax.Stmt {
	var group []*syntax.Stmt
	switch c := s.Cmd.(type) {
	case *syntax.BinaryCmd:
		return lastCommand(c.Y)
	case *syntax.Block:
		group = c.Stmts
	case *syntax.Subshell:
		group = c.Stmts
	}
	if len(group) == 0 {
		return s
	}
	return lastCommand(group[len(group)-1])
}

// pipelineStages returns the commands of a pipeline in their order. Any other statement is one stage.
func pipelineStages(s *syntax.Stmt) []*syntax.Stmt {
	c, isBinary := s.Cmd.(*syntax.BinaryCmd)
	if !isBinary || c.Op == syntax.AndStmt || c.Op == syntax.OrStmt {
		return []*syntax.Stmt{s}
	}
	return append(pipelineStages(c.X), pipelineStages(c.Y)...)
}

package memo

import (
	"regexp"
	"strings"
	"sync"
)

// This file tells the cause of a failure from the rest of a program's output. Its patterns describe what many
// programs print, and none is for a single message. docs/reference/job-rules.md lists them for users.

// anyOf compiles its patterns at their first use, because most processes never see a failure.
func anyOf(patterns ...string) func() *regexp.Regexp {
	return sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile("(?m)" + strings.Join(patterns, "|")) })
}

var (
	// errorForm needs more than a word, because of "0 errors" and "error.log".
	errorForm = anyOf(
		`(?i:(error|exception|fatal|panic):)`,
		`\b(ERROR|FATAL)\b`,
		`(?i:no such file|no space left|permission denied|connection refused|timed out)`,
		`\w(Error|Exception)$|Error\)$`, // the class of an exception
		`^\S+:\d+:in .*': `,             // Ruby's exceptions of any class
	)
	// aside matches source code, frames and traced commands, and a summary that only refers to earlier errors.
	aside = anyOf(`^[ #+]`, `^rsync error:`)
	// tracedCommand matches what a shell prints with set -x.
	tracedCommand = anyOf(`^\++ .*\n`)
	stackFrame    = anyOf(
		`^ +(at|from) .*[\d)].*\n|^ +\.\.\. \d+ .*\n`,             // Java, JavaScript, .NET and Ruby
		`^\S+:\d+:in .[^'\n]*'\n`,                                 // Ruby
		`^(Stack trace:|#\d+ .*[)}]| +thrown in .*)\n`,            // PHP
		`^ .* called at .*\n`,                                     // Perl
		`^Traceback \(.*\n|^`+pythonFrame+`.*\n(    .*\n)*`,       // Python
		`^goroutine \d+ .*:\n|^.*[)\d]\n \S+\.go:\d+( \+0x.*)?\n`, // Go
	)
)

const pythonFrame = `  File "`

// lastError returns the index of the last line that looks like an error, or -1.
func lastError(lines []string) int {
	last, inTraceback := -1, false
	if len(lines) > 1 && lines[1] == omitted && !aside().MatchString(lines[0]) {
		last = 0 // LastLines has found this error, perhaps by lines that are gone.
	}
	for i, line := range lines {
		if aside().MatchString(line) {
			inTraceback = inTraceback || strings.HasPrefix(line, pythonFrame)
			continue
		}
		if inTraceback || errorForm().MatchString(line) { // Python's exception follows its frames.
			last = i
		}
		inTraceback = false
	}
	return last
}

// withoutTraces removes stack frames, which name no cause, and traced commands, which may have passwords. A
// command on the last line stays, because it has probably failed without a message.
func withoutTraces(lines []string) []string {
	text := tracedCommand().ReplaceAllString(strings.Join(lines, "\n"), "")
	text = stackFrame().ReplaceAllString(text+"\n", "")
	return strings.FieldsFunc(text, func(r rune) bool { return r == '\n' })
}

package crontab

import (
	"errors"
	"fmt"
	"iter"
	"slices"
	"strings"
	"unicode"

	"github.com/conchlock/conch/internal/text/plain"
)

// maxLine keeps a command or a variable well below the 128 KiB that Linux passes to a program.
const maxLine = 64 << 10

// kind says what a line is for.
type kind int

const (
	plainComment     kind = iota // or an empty line
	jobComment                   // # conch: ...
	defaultsComment              // # conch-defaults: ...
	malformedComment             // seems meant as one of these two
	variableLine
	jobLine
)

// line is a line of a file, without the white space around it.
type line struct {
	number int
	kind   kind
	text   string
}

// lines yields the lines of a text, and at least one empty line after them.
func lines(text string) iter.Seq[line] {
	return func(yield func(line) bool) {
		number := 0
		for s := range strings.SplitSeq(text+"\n", "\n") {
			number++
			s = strings.TrimSpace(strings.TrimPrefix(s, "\uFEFF")) // Joined files keep their byte-order marks.
			if !yield(line{number, kindOf(s), s}) {
				return
			}
		}
	}
}

func kindOf(text string) kind {
	if text == "" || text[0] == '#' {
		return kindOfComment(text)
	}
	if _, _, ok := cutVariable(text); ok {
		return variableLine
	}
	return jobLine
}

// kindOfComment looks only at the first three words. Prose about Conch stays a plain comment, and
// so does a conch comment behind a second #.
func kindOfComment(text string) kind {
	first, rest := cutWord(strings.TrimPrefix(text, "#"))
	marker, _, colon := strings.Cut(strings.ToLower(first), ":")
	switch {
	case colon && marker == "conch":
		return jobComment
	case colon && marker == "conch-defaults":
		return defaultsComment
	case strings.TrimRight(marker, ";,") != "conch" && !strings.HasPrefix(marker, "conch-") && !strings.HasPrefix(marker, "conch_"):
		return plainComment
	}
	second, rest := cutWord(rest)
	third, _ := cutWord(rest)
	switch {
	case colon && !strings.HasPrefix(marker, "conch-cron"), strings.HasPrefix(second, ":"), strings.HasPrefix(second, "--"):
		return malformedComment
	case resemblesFlag(second), resemblesFlag(third), third == "" && isFlagName(second):
		return malformedComment
	}
	return plainComment
}

// isRemark reports whether a line is a plain comment, but neither empty nor a job that is commented out.
func (l line) isRemark() bool {
	if l.kind != plainComment || l.text == "" {
		return false
	}
	// Ansible's marker has the name of a job, which may be any text. The job itself always follows.
	return strings.HasPrefix(l.text, "#Ansible:") || !hasJob(l.text)
}

// hasJob reports whether a comment has a schedule that is followed by a command. The schedule may
// stand anywhere, because people put words such as DISABLED before a job.
func hasJob(comment string) bool {
	// The job may have been commented out because it lacks one of its five fields.
	const enoughFields = 4
	abbreviations := []string{"@reboot", "@every", "@hourly", "@daily", "@midnight", "@weekly", "@monthly", "@yearly", "@annually"}
	isSeparator := func(r rune) bool { return unicode.IsSpace(r) || strings.ContainsRune("#:;", r) }

	fields := 0 // of the schedule that the latest words form
	for word := range strings.FieldsFuncSeq(strings.ToLower(comment), isSeparator) {
		switch {
		case isNumericField(word), fields > 0 && isNamedField(word):
			fields++
		case fields >= enoughFields:
			return true
		case slices.Contains(abbreviations, word):
			fields = enoughFields
		default:
			fields = 0
		}
	}
	return false
}

// isNumericField reports whether a word has only the characters of a time field such as */5 or 1-3,7.
func isNumericField(word string) bool {
	return strings.ContainsAny(word, "*?"+digits) && strings.Trim(word, "*?/,-~"+digits) == ""
}

// isNamedField reports whether a word in lower case begins like a time field such as jan or mon-fri.
func isNamedField(word string) bool {
	const names = "jan feb mar apr may jun jul aug sep oct nov dec sun mon tue wed thu fri sat"
	first, _, _ := strings.Cut(strings.ReplaceAll(word, ",", "-"), "-")
	return slices.Contains(strings.Fields(names), first)
}

// check finds the faults that any kind of line can have.
func (l line) check() error {
	if err := plain.CheckLine(l.text); err != nil {
		return err
	}

	switch {
	case strings.Contains(l.text, "\x00"):
		return errors.New("the line has a NUL byte: save the file as UTF-8 text")
	case strings.Contains(l.text, "\uFEFF"):
		return errors.New("the line has a byte-order mark in its middle, as where two files were joined: replace the mark by a newline")
	case l.kind != plainComment && len(l.text) > maxLine:
		return fmt.Errorf("the line has more than %d bytes: move its content into a script", maxLine)
	case l.kind == malformedComment:
		return errors.New(`this looks like a conch comment: begin it with "# conch:" or "# conch-defaults:", or reword it`)
	case (l.kind == jobLine || l.kind == variableLine) && endsWithConchComment(l.text):
		return errors.New("a conch comment has no effect at the end of a line: put it on a line of its own, above the job")
	}
	return nil
}

func endsWithConchComment(text string) bool {
	for ; text != ""; _, text = cutWord(text) {
		if text[0] == '#' && kindOfComment(text) != plainComment {
			return true
		}
	}
	return false
}

// cutWord returns the first word of a text, and the text from its second word on.
func cutWord(text string) (word, rest string) {
	text = strings.TrimLeftFunc(text, unicode.IsSpace)
	end := strings.IndexFunc(text, unicode.IsSpace)
	if end < 0 {
		return text, ""
	}
	return text[:end], strings.TrimLeftFunc(text[end:], unicode.IsSpace)
}

// cutVariable splits a text such as NAME = "value". The value keeps its quotes.
func cutVariable(text string) (name, value string, ok bool) {
	name, value, ok = strings.Cut(text, "=")
	name = strings.TrimSpace(name)
	return name, strings.TrimSpace(value), ok && isName(name, ".-") && !strings.Contains(digits, name[:1])
}

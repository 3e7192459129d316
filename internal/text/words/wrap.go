// Package words writes text for people: it makes foreign text printable, shortens it, breaks lines,
// formats counts and lists, quotes commands, and finds the word that a misspelled one stands for.
package words

import "strings"

// Wrap breaks the lines that have more than width characters, at spaces. A row of a table
// continues below the last column that leaves it half of the width. A word that does not fit
// is never split. A width of 0 leaves the text as it is.
func Wrap(text string, width int) string {
	if width <= 0 {
		return text
	}
	var lines []string
	for line := range strings.SplitSeq(text, "\n") {
		rest := []rune(line)
		indent := hang(rest, width)
		for len(rest) > width {
			at := breakAt(rest, indent, width)
			if at == 0 {
				break
			}
			lines = append(lines, string(rest[:at]))
			rest = []rune(strings.Repeat(" ", indent) + strings.TrimLeft(string(rest[at:]), " "))
		}
		lines = append(lines, string(rest))
	}
	return strings.Join(lines, "\n")
}

// breakAt returns the end of the last word after the indent that fits the width or, if none
// fits, of the first one. It returns 0 if no space follows that word.
func breakAt(line []rune, indent, width int) (at int) {
	for i := max(indent, 1); i < len(line) && (i <= width || at == 0); i++ {
		if line[i] == ' ' && line[i-1] != ' ' {
			at = i
		}
	}
	return at
}

// hang returns the indent of a line's continuations. Two spaces separate columns.
func hang(line []rune, width int) (indent int) {
	for i := 2; i < min(len(line), width/2+1); i++ {
		if line[i] != ' ' && line[i-1] == ' ' && line[i-2] == ' ' {
			indent = i
		}
	}
	return indent
}

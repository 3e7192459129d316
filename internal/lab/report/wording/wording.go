// Package wording writes numbers, lists and times as they stand in sentences.
package wording

import (
	"fmt"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/conchlock/conch/internal/trace"
)

// Count writes a number of things: "1 peer", "3 peers", "3 entries".
func Count(n int, thing string) string {
	switch {
	case n == 1:
		return "1 " + thing
	case strings.HasSuffix(thing, "y"):
		return fmt.Sprintf("%d %sies", n, strings.TrimSuffix(thing, "y"))
	}
	return fmt.Sprintf("%d %ss", n, thing)
}

// List writes "a, b and c".
func List(items []string) string {
	last := len(items) - 1
	if last < 1 {
		return strings.Join(items, "")
	}
	return strings.Join(items[:last], ", ") + " and " + items[last]
}

// Some is List with at most so many items: "a, b and 3 more".
func Some(items []string, most int) string {
	if len(items) <= most {
		return List(items)
	}
	return fmt.Sprintf("%s and %d more", strings.Join(items[:most], ", "), len(items)-most)
}

// Cut shortens a text to so many characters, the last of which is then an ellipsis.
func Cut(text string, most int) string {
	if utf8.RuneCountInString(text) <= most {
		return text
	}
	return string([]rune(text)[:max(most-1, 0)]) + "…"
}

// Milliseconds writes "1.25 ms".
func Milliseconds(d time.Duration) string { return fmt.Sprintf("%.2f ms", d.Seconds()*1000) }

// Reason returns the text that adds a reason to the phrase of an event. The reason of a crash
// continues the phrase, as in "was killed by the demo".
func Reason(kind trace.Kind, reason string) string {
	if kind == trace.Crash {
		return " " + reason
	}
	return ": " + reason
}

package words

import (
	"strings"
	"unicode/utf8"
)

// Ellipsis marks the place where [Shorten] has cut a text.
const Ellipsis = "..."

// Truncate returns the whole characters among the first size bytes of a text. Labels and records are
// stored and compared in this form, so it must not change.
func Truncate(text string, size int) string {
	return strings.ToValidUTF8(text[:min(len(text), size)], "")
}

// Shorten returns a text that has at most size bytes as it is. It cuts a longer one so that it fits
// together with an [Ellipsis].
func Shorten(text string, size int) string {
	if len(text) <= size {
		return text
	}
	return Truncate(text, max(size-len(Ellipsis), 0)) + Ellipsis
}

// Fit is [Shorten] for the layout of a page. It counts characters, and its ellipsis is a single one.
func Fit(text string, width int) string {
	if utf8.RuneCountInString(text) <= width {
		return text
	}
	return string([]rune(text)[:max(width-1, 0)]) + "…"
}

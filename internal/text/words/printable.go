package words

import (
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Printable makes foreign text fit for one line. It replaces each character that cannot be printed with
// a space, and each run of invalid bytes with "?". Labels and records are stored and compared in this
// form, so it must not change.
func Printable(text string) string {
	return strings.Map(func(r rune) rune {
		if isUnprintable(r) {
			return ' '
		}
		return r
	}, strings.ToValidUTF8(text, "?"))
}

// Quote returns printable text as it is, and any other text as a Go string literal. Unlike [Printable],
// it loses nothing.
func Quote(text string) string {
	if !utf8.ValidString(text) || strings.ContainsFunc(text, isUnprintable) {
		return strconv.Quote(text)
	}
	return text
}

func isUnprintable(r rune) bool { return !unicode.IsPrint(r) }

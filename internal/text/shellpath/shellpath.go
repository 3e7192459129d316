// Package shellpath stores a path as printable text of bounded length, and writes that text for a shell.
//
// In the stored form, a backslash and three octal digits stand for each byte of a backslash or of a
// character that is not printable. A path that is too long becomes ".../" and its base name.
package shellpath

import (
	"fmt"
	"path"
	"strings"
	"unicode"

	"github.com/conchlock/conch/internal/text/words"
)

const (
	cutMark = ".../"
	maxBase = 64
	// MaxCut is the length of a path that Store has shortened, at most.
	MaxCut = len(cutMark) + maxBase
)

// Store returns the stored form of a path in at most limit bytes. The limit must be at least MaxCut.
func Store(name string, limit int) string {
	if name = escape(name); len(name) > limit {
		return Cut(name)
	}
	return name
}

// Cut shortens a stored path to its base name.
func Cut(stored string) string {
	return cutMark + words.Truncate(path.Base(stored), maxBase)
}

// IsCut reports whether a stored path has been shortened.
func IsCut(stored string) bool { return strings.HasPrefix(stored, cutMark) }

// SameBase reports whether a stored path has the base name of a real one.
func SameBase(stored, name string) bool {
	return path.Base(stored) == path.Base(escape(name)) || stored == Cut(escape(name))
}

func escape(name string) string {
	var b strings.Builder
	for char := range strings.SplitSeq(name, "") {
		if r := []rune(char)[0]; unicode.IsPrint(r) && r != '\\' && r != unicode.ReplacementChar {
			b.WriteString(char)
			continue
		}
		for i := range len(char) {
			fmt.Fprintf(&b, `\%03o`, char[i])
		}
	}
	return b.String()
}

// Word returns a stored path as one word for a POSIX shell, in one line. It returns false if the path is
// not known in full, or if it ends with a newline, which the shell would drop.
func Word(stored string) (word string, ok bool) {
	if stored == "" || IsCut(stored) || strings.HasSuffix(stored, `\012`) {
		return "", false
	}
	if strings.HasPrefix(stored, "-") {
		stored = "./" + stored
	}
	if strings.Contains(stored, `\`) {
		return `"$(printf ` + words.ForShell(strings.ReplaceAll(stored, "%", "%%")) + `)"`, true
	}
	return words.ForShell(stored), true
}

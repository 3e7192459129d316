// Package lockname has the one rule for names of locks that look alike. It is a package
// of its own because package fence, which imports nothing else of the module, and package
// algo must agree on it.
package lockname

import (
	"fmt"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"
	"golang.org/x/text/unicode/rangetable"
)

// MaxLen is the length of the longest name, in bytes.
const MaxLen = 200

// Probe names a lock that nobody takes. A client watches it to learn which peers answer.
const Probe = "conch.unused-lock-for-probes"

// LeadFailures follows a leader's name in the name of the lock whose shared holds report the failures of its command.
const LeadFailures = ".lead-failures"

// known has the characters that every release knows, whichever Go has built it.
var known = rangetable.Assigned("15.0.0")

// CheckCharacters returns an error if a new name has a character that an earlier release may not know.
// The error calls the name by the words in what.
func CheckCharacters(what, name string) error {
	for _, r := range name {
		if r >= utf8.RuneSelf && !unicode.Is(known, r) {
			return fmt.Errorf("%s %q has a character that is newer than Unicode 15.0, %U; remove or replace it", what, name, r)
		}
	}
	return nil
}

// Normal returns the one spelling of a name that can be typed in several ways which look
// alike:
//
//   - accents are composed, as in Unicode's normalization form C;
//   - white space at the ends is dropped, any other space is a plain one, and white space
//     alone is the name " ";
//   - a hyphen is a plain one, whether or not a line may break there;
//   - variation selectors are dropped: they say how a character is drawn, not which it is.
//
// All else makes a difference, such as upper and lower case. Normal checks nothing, but
// what was a valid name stays one: one that composing would make too long stays as it is.
func Normal(typed string) string {
	if plain(typed) || !utf8.ValidString(typed) {
		return typed
	}
	name := strings.TrimSpace(strings.Map(look, typed))
	if name == "" {
		return " "
	}
	if composed := norm.NFC.String(name); len(composed) <= MaxLen {
		return composed
	}
	return name
}

// NormalPrefix is Normal for the beginning of a name, which may end in white space.
func NormalPrefix(typed string) string { return strings.TrimSuffix(Normal(typed+"|"), "|") }

// Spellings returns other names for which Normal returns the same: the typed one, and those
// with accents decomposed, as some file systems have them, or with a blank at an end. What
// is stored by name may be found under them, if a program has stored it that takes names as
// they are typed.
func Spellings(typed string) []string {
	name := Normal(typed)
	apart := norm.NFD.String(name)
	all := []string{typed, apart, name + " ", " " + name, apart + " ", " " + apart}
	all = slices.DeleteFunc(all, func(s string) bool { return s == name })
	slices.Sort(all)
	return slices.Compact(all)
}

// MaxSpellings is how many Spellings returns at most.
const MaxSpellings = 6

// plain says that a name is of ASCII characters and has no blank at its ends, as almost
// all have.
func plain(name string) bool {
	for i := 0; i < len(name); i++ {
		if c := name[i]; c < ' ' || c > '~' {
			return false
		}
	}
	return name == "" || name[0] != ' ' && name[len(name)-1] != ' '
}

// look maps characters that look alike to one of them.
func look(r rune) rune {
	switch {
	case unicode.Is(unicode.Zs, r):
		return ' '
	case r == '\u2010' || r == '\u2011':
		return '-'
	case unicode.Is(unicode.Variation_Selector, r):
		return -1
	}
	return r
}

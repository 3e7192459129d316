package words

import (
	"strings"
	"unicode"
)

// Split returns the entries of a list of names or addresses. Commas, spaces and line breaks separate
// them, except between double quotes, which stay in the entry. A stray comma gives an empty entry,
// because it usually comes from a variable that is not set.
func Split(list string) []string { return split(list, isBlank) }

// SplitPhrases is like Split, for entries that may contain spaces, such as the names of locks.
func SplitPhrases(list string) []string {
	return split(list, func(r rune) bool { return isBlank(r) && !unicode.Is(unicode.Zs, r) })
}

// Cut returns the first entry that Split would return, and the list after its separator. More
// reports whether another entry follows.
func Cut(list string) (entry, rest string, more bool) { return cut(list, isBlank) }

func split(list string, separates func(rune) bool) (entries []string) {
	for more := strings.TrimFunc(list, isBlank) != ""; more; {
		var entry string
		entry, list, more = cut(list, separates)
		entries = append(entries, entry)
	}
	return entries
}

func cut(list string, separates func(rune) bool) (entry, rest string, more bool) {
	list = strings.TrimLeftFunc(list, isBlank)
	quoted := false
	end := strings.IndexFunc(list, func(r rune) bool {
		quoted = quoted != (r == '"')
		return !quoted && (r == ',' || separates(r))
	})
	if end < 0 {
		end = len(list)
	}
	after := strings.TrimLeftFunc(list[end:], isBlank)
	rest = strings.TrimLeftFunc(strings.TrimPrefix(after, ","), isBlank)
	return strings.TrimRightFunc(list[:end], isBlank), rest, rest != "" || after == ","
}

// isBlank includes the byte-order mark, with which a list from a file may begin.
func isBlank(r rune) bool { return unicode.IsSpace(r) || r == '\ufeff' }

package words

import "github.com/agnivade/levenshtein"

// maxTyped bounds the work that bad input can cause. No name is nearly that long.
const maxTyped = 64

// Nearest returns the first of the names with the least edit distance from typed. It returns
// "" if that takes more than two edits and more than one for every three letters.
func Nearest(typed string, names []string) string {
	if len(typed) > maxTyped {
		return ""
	}
	nearest, least := "", 1+max(2, len(typed)/3)
	for _, name := range names {
		if d := levenshtein.ComputeDistance(typed, name); d < least {
			nearest, least = name, d
		}
	}
	return nearest
}

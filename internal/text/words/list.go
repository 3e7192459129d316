package words

import (
	"fmt"
	"strings"
)

// Count writes a number of things, as in "1 peer", "3 peers" or "3 entries".
func Count(n int, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	if stem, ok := strings.CutSuffix(noun, "ry"); ok {
		noun = stem + "rie"
	}
	return fmt.Sprintf("%d %ss", n, noun)
}

// Join writes all items as in a sentence: "a, b and c", if the conjunction is "and".
func Join(items []string, conjunction string) string {
	last := len(items) - 1
	if last < 1 {
		return strings.Join(items, "")
	}
	return strings.Join(items[:last], ", ") + " " + conjunction + " " + items[last]
}

// Some writes at most limit items as in a sentence, and counts the rest: "a, b and 3 more".
func Some(items []string, limit int) string {
	if len(items) > limit {
		items = append(items[:limit:limit], fmt.Sprintf("%d more", len(items)-limit))
	}
	return Join(items, "and")
}

// List is [Some] with the usual limit of a message, which is five.
func List(items []string) string { return Some(items, 5) }

package words

import (
	"fmt"
	"slices"
	"strings"
)

// List writes names as in a sentence: "a, b and c". It shortens a list of more than five.
func List(names []string) string {
	const most = 5
	if len(names) > most {
		names = append(slices.Clone(names[:most-1]), fmt.Sprintf("%d others", len(names)-most+1))
	}
	if len(names) < 2 {
		return strings.Join(names, "")
	}
	return strings.Join(names[:len(names)-1], ", ") + " and " + names[len(names)-1]
}

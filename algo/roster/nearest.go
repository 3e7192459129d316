package roster

import (
	"strings"

	"github.com/conchlock/conch/internal/text/words"
)

// nearest returns the algorithm that a misspelled or partial name stands for, or "".
func nearest(name string) string {
	name = strings.ToLower(name)
	all := append(Names(), Variants()...)
	for _, known := range all {
		if len(name) >= 3 && strings.Contains(known, name) {
			return known
		}
	}
	return words.Nearest(name, all)
}

package rules

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"slices"
)

// Digest returns a number by which members compare their rules, or 0 for a nil Set. It ignores
// comments and order. It takes users and groups by the names in the file, since their numbers differ
// between machines.
func (s *Set) Digest() uint64 {
	if s == nil {
		return 0
	}
	var lines []string
	for _, r := range s.rules {
		var locks []string
		for _, lock := range r.locks {
			locks = append(locks, lock.String())
		}
		lines = append(lines, fmt.Sprintf("%q %q %d", distinct(r.typed), distinct(locks), r.may))
	}
	sum := sha256.Sum256(fmt.Append(nil, distinct(lines)))
	return binary.BigEndian.Uint64(sum[:]) | 1<<63 // Small numbers are free for other meanings.
}

func distinct(list []string) []string { return slices.Compact(slices.Sorted(slices.Values(list))) }

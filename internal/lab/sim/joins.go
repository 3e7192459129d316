package sim

import (
	"fmt"
	"slices"
	"strings"
)

// Callers of one peer that want the same share can join its open request in one step. A scenario writes
// that as in "request a x+,x++ 1/3".

// joiners returns how many callers take a step besides the one at the place Lock. They are at the next places.
func (s Step) joiners() int {
	if s.Op != Request {
		return 0
	}
	return int(s.Other)
}

// mayJoinTogether reports whether the joiners of a request can ask, given that its first caller can.
func (n *Network) mayJoinTogether(s Step) bool {
	p, first := n.peers[s.Peer], int(s.Lock)
	last := first + s.joiners()
	if last >= len(n.locks) || p.waiting(n.locks, first) == 0 {
		return false
	}

	for l := first + 1; l <= last; l++ {
		if p.phase[l] != idle || n.lockAt(l) != n.lockAt(first) {
			return false
		}
	}
	return true
}

// appendJoins appends the steps in which further callers join together with that of a possible request.
func (n *Network) appendJoins(dst []Step, s Step) []Step {
	for s.Other = 1; n.mayJoinTogether(s); s.Other++ {
		dst = append(dst, s)
	}
	return dst
}

// callersOf names the callers of a step.
func (n *Network) callersOf(s Step) string {
	return strings.Join(n.locks[s.Lock:int(s.Lock)+1+s.joiners()], ",")
}

// parseCallers returns a step with the callers that a word names.
func (n *Network) parseCallers(s Step, word string) (Step, error) {
	names := strings.Split(word, ",")
	first := slices.Index(n.locks, names[0])
	if first < 0 {
		return Step{}, fmt.Errorf("no such lock: %s", names[0])
	}

	s.Lock, s.Other = uint8(first), uint8(len(names)-1)
	if first+len(names) > len(n.locks) || n.callersOf(s) != word {
		return Step{}, fmt.Errorf("%s: only a request names several callers, which follow each other in the list of locks", word)
	}
	return s, nil
}

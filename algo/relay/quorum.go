package relay

import (
	"cmp"
	"slices"
)

// quorum is the set of voters, as sorted indices of peers. Every decision that rests on
// a number of voters is made by its methods.
type quorum []int

// contains reports whether the peer has a vote.
func (q quorum) contains(peer int) bool { return slices.Contains(q, peer) }

// size returns the number of voters in the smallest majority.
func (q quorum) size() int { return len(q)/2 + 1 }

func (q quorum) count(is func(voter int) bool) (n int) {
	for _, v := range q {
		if is(v) {
			n++
		}
	}
	return n
}

// all reports whether a condition holds for every voter.
func (q quorum) all(is func(voter int) bool) bool { return q.count(is) == len(q) }

// majority reports whether a condition holds for a majority.
func (q quorum) majority(is func(voter int) bool) bool { return q.count(is) >= q.size() }

// inEveryMajority reports whether every majority has a voter for which a condition holds.
func (q quorum) inEveryMajority(is func(voter int) bool) bool {
	return q.count(is) > len(q)-q.size()
}

// agreed returns the largest value that a majority of the voters reaches.
func agreed[T cmp.Ordered](q quorum, of func(voter int) T) T {
	values := make([]T, 0, 16) // This many stay on the stack.
	for _, v := range q {
		values = append(values, of(v))
	}
	slices.Sort(values)
	return values[len(q)-q.size()]
}

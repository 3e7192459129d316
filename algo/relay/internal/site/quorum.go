package site

import (
	"cmp"
	"slices"
)

// Quorum is the set of voters, as sorted indices of peers. Every decision that rests on
// a number of voters is made by its methods.
type Quorum []int

// Contains reports whether the peer has a vote.
func (q Quorum) Contains(peer int) bool { return slices.Contains(q, peer) }

// Span returns the length of a list that has an element for each voter's index. Voters come first,
// so such lists stay short however many other peers there are.
func (q Quorum) Span() int { return slices.Max(q) + 1 }

// size returns the number of voters in the smallest majority.
func (q Quorum) size() int { return len(q)/2 + 1 }

// Count returns the number of voters for which a condition holds.
func (q Quorum) Count(is func(voter int) bool) (n int) {
	for _, v := range q {
		if is(v) {
			n++
		}
	}
	return n
}

// All reports whether a condition holds for every voter.
func (q Quorum) All(is func(voter int) bool) bool { return q.Count(is) == len(q) }

// Majority reports whether a condition holds for a majority.
func (q Quorum) Majority(is func(voter int) bool) bool { return q.Count(is) >= q.size() }

// InEveryMajority reports whether every majority has a voter for which a condition holds.
func (q Quorum) InEveryMajority(is func(voter int) bool) bool {
	return q.Count(is) > len(q)-q.size()
}

// Agreed returns the largest value that a majority of the voters reaches.
func Agreed[T cmp.Ordered](q Quorum, of func(voter int) T) T {
	values := make([]T, 0, 16) // This many stay on the stack.
	for _, v := range q {
		values = append(values, of(v))
	}
	slices.Sort(values)
	return values[len(q)-q.size()]
}

// Package nesting decides whether a request inside a hold of the same lock could ever be granted. The
// module _nested of the Python package follows it, and TestNesting in cmd/conch/lock has the cases of both.
//
// A request fails only if its wait is certain to be in vain. Under --command-only, a descendant of the
// command may be in the background, where it outlives the hold. Outside a job, it is therefore left to wait.
package nesting

import (
	"errors"
	"slices"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/view"
)

// ErrItself says that a wait would last for ever.
var ErrItself = errors.New("it is held by a command that runs this one: it would wait for itself")

// Shares has the shares of the holds that end only after a request does.
type Shares []algo.Share

// KeepOut reports whether the holds leave no room for a share, even when all others have left.
func (outer Shares) KeepOut(s algo.Share) bool {
	taken := uint64(s.Take)
	for _, o := range outer {
		if taken += uint64(o.Take); o.Whole() || s.Whole() || taken > uint64(o.Of) {
			return true
		}
	}
	return false
}

// Block reports whether the holds keep out a request, or a waiter that the request cannot overtake. The
// request's place among the waiters counts from 1, and is 0 if it is not known.
func (outer Shares) Block(own algo.Share, place int, l *view.Lock) bool {
	ahead := l.Waiters[:min(max(0, place-1), len(l.Waiters))]
	if place == 0 && l.More > 0 { // A view lists only the front of a long queue.
		ahead = l.Waiters
	}
	return outer.KeepOut(own) || slices.ContainsFunc(ahead, func(w view.Waiter) bool { return outer.KeepOut(shareOf(w.Share)) })
}

// shareOf reads the share of a holder or waiter. An empty one is the whole lock.
func shareOf(text string) algo.Share {
	s, _ := algo.ParseShare(text)
	return s
}

package join_test

import (
	"testing"
)

func TestJoinersShareLocks(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.start(w.found("a"), "b", "c")
		for _, p := range w.peers {
			lock(t, p)
		}
	})
}

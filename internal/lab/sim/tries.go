package sim

import (
	"fmt"

	"github.com/conchlock/conch/algo"
)

// noteRivals notes for each open request whether the lock has had a holder since it was made.
func (n *Network) noteRivals(s Step, input algo.InputKind) {
	if input == algo.Acquire {
		n.rivalled[s.Peer][n.lockAt(int(s.Lock))] = false
	}
	for l := range n.locks {
		if len(n.holders(make([]holder, 0, 8), l)) > 0 {
			for i := range n.peers {
				n.rivalled[i][n.lockAt(l)] = true
			}
		}
	}
}

// checkTaken checks that a lock which is said to be taken has had a holder since the request.
func (n *Network) checkTaken(i, lock int) error {
	if n.Tries && !n.rivalled[i][lock] {
		return fmt.Errorf("%s is told that the lock is taken, and nobody has been inside since it asked", n.names[i])
	}
	return nil
}

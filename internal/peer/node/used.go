package node

import "github.com/conchlock/conch/algo"

// Used returns the lowest Lamport time and the lowest floor from which the next incarnation
// may start. Call it after Close.
func (n *Node) Used() (algo.Time, algo.Token) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.leaser != nil {
		return n.clock.Now(), n.leaser.Highest()
	}
	return n.clock.Now(), n.floor
}

package sim

import (
	"fmt"
	"slices"

	"github.com/conchlock/conch/algo"
)

// drawLegacy makes one peer a legacy peer in one run out of five. It uses no random
// numbers, so the rest of the run is drawn as it would be without it.
func (c *Config) drawLegacy(seed uint64) {
	if seed%5 == 4 {
		c.Legacy = []algo.PeerName{c.Peers[seed/5%uint64(len(c.Peers))]}
	}
}

// isLegacy reports whether the link between two peers speaks a version below 5.
func (n *Network) isLegacy(a, b algo.PeerName) bool {
	return slices.Contains(n.Legacy, a) || slices.Contains(n.Legacy, b) || slices.Contains(n.Olds, a) || slices.Contains(n.Olds, b)
}

// transmit sends a packet of peer i, in the form that both ends of the link understand.
func (n *Network) transmit(i int, to algo.PeerName, k *packet) error {
	if m, ok := k.message.(algo.Extended); ok && n.isLegacy(n.names[i], to) {
		legacy := *k
		if legacy.message = m.Legacy(); legacy.message == nil {
			return fmt.Errorf("%s sends %s a %s, and one of them is a legacy peer", n.names[i], to, k.message.Kind())
		}
		if n.memo == nil {
			*k = legacy // A Record knows a packet by its address. Only explorers share packets.
		} else {
			k = &legacy
		}
	}
	if k = n.translate(i, to, k); k == nil {
		return nil
	}
	return n.send(i, to, k)
}

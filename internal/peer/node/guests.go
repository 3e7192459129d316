package node

import (
	"context"
	"maps"
	"slices"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/jobs/reservation"
)

// Unneeded is why a link between two peers without a vote is down while neither needs it.
const Unneeded = "no link is needed"

// Unlinked reports whether there is no link, and none has to be there. Nothing is known of the
// peer then.
func (p PeerStatus) Unlinked() bool { return p.OnDemand && !p.Up }

// votes reports whether a peer has a vote. n.mu is held.
func (n *Node) votes(name algo.PeerName) bool { return slices.Contains(n.cfg.Setup.Voters, name) }

// expected reports whether it is no cause for a warning that a peer is out of reach. n.mu is held.
func (n *Node) expected(name algo.PeerName) bool {
	p := n.peers[name]
	return p != nil && p.left || n.cfg.Transport.OnDemand(name)
}

// Guests lists the peers without a vote that may hold or want a lock or, with an empty name, all of
// them, sorted by name. Only a voter lists any.
func (n *Node) Guests(lock string) (list []PeerStatus) {
	n.mu.Lock()
	defer n.unlock()
	if n.leaser == nil || !n.votes(n.self) {
		return nil
	}
	names := n.leaser.Involved(lock)
	if n.agreement.config.Reserves() {
		names = append(names, n.leaser.Involved(reservation.Line(lock))...)
	}
	if lock == "" {
		names = slices.Collect(maps.Keys(n.peers))
	}
	slices.Sort(names)
	for _, name := range slices.Compact(names) {
		if p := n.peers[name]; p != nil && !p.gone && !n.votes(name) {
			list = append(list, n.peerStatus(name, p))
		}
	}
	return list
}

// peerStatus returns what is known of another peer. n.mu is held.
func (n *Node) peerStatus(name algo.PeerName, p *peer) PeerStatus {
	return PeerStatus{
		Name: name, Incarnation: p.incarnation, Up: p.up, Since: p.since, Reason: p.reason, Suspected: p.suspected,
		OnDemand: n.cfg.Transport.OnDemand(name), Release: p.release,
	}
}

// Reach asks for links to those of the peers that are linked only on demand, and waits until they
// are up or ctx ends. What Membership says of such a peer is worth nothing without a link.
func (n *Node) Reach(ctx context.Context, names ...algo.PeerName) {
	for {
		changed := n.PeersChanged()
		if n.connect(names) {
			return
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return
		case <-n.done:
			return
		}
	}
}

// connect asks for links on demand, and reports whether all of them are up.
func (n *Node) connect(names []algo.PeerName) (up bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	up = true
	for _, name := range names {
		if p := n.peers[name]; p != nil && n.cfg.Transport.OnDemand(name) {
			n.cfg.Transport.Connect(name)
			up = up && p.up
		}
	}
	return up
}

package contacts

import (
	"slices"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/algo/membership"
)

// Announce sends a presence to the peers that are up and do not have it yet. It must not be changed
// afterwards.
func (all Peers) Announce(own *membership.Presence) {
	s := all.s
	s.env.Turn.Lock()
	defer s.env.Turn.Unlock()

	for _, name := range own.Reaches {
		p := s.peers[name]
		linked := p != nil && p.up && !p.gone && p.link != nil
		if !linked || samePresence(p.sent, own) {
			continue
		}

		sent := s.node.Announce(name, *own)
		if !sent {
			return
		}
		p.sent = own
	}
}

// Hear takes note of the presence that a peer in the table has announced.
func (s *State) Hear(from algo.PeerName, p membership.Presence) {
	s.peers[from].heard = &p
	s.Notify()
}

func samePresence(a, b *membership.Presence) bool {
	return a != nil && a.Site == b.Site && a.Leaving == b.Leaving && a.Rules == b.Rules && a.NoPair == b.NoPair && a.Blank == b.Blank &&
		a.Failing == b.Failing && a.Checked == b.Checked && a.Deleted == b.Deleted &&
		slices.Equal(a.Reaches, b.Reaches) && slices.Equal(a.Lagging, b.Lagging)
}

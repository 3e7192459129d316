package board

import (
	"slices"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/peer/node/contacts"
)

// peers lists the others whose answers belong in the view, sorted by name.
//
// A peer without a vote has no link to most of its kind, and cannot tell whether they are up. It
// goes by the voters' reports, and so asks only those that have to do with the lock.
func (w *watch) peers() []contacts.Status {
	peers := w.board.local.Peers()
	named := make(map[algo.PeerName]contacts.Status)
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, p := range peers {
		a := w.answers[p.Name]
		if a == nil || p.OnDemand || !p.Up || a.failed != "" {
			continue
		}
		for _, g := range a.Guests {
			if old, has := named[g.Name]; !has || g.Up && (!old.Up || g.Incarnation > old.Incarnation) {
				g.OnDemand = true
				named[g.Name] = g
			}
		}
	}
	for i, p := range peers {
		if g, has := named[p.Name]; has && p.Unlinked() {
			peers[i] = g
		}
	}
	return slices.DeleteFunc(peers, func(p contacts.Status) bool {
		_, has := named[p.Name]
		return p.Unlinked() && !has
	})
}

// linkOf tells one stretch of time in which a peer is up from another. A link on demand comes and
// goes while the peer stays.
func linkOf(p contacts.Status) link {
	switch {
	case !p.Up:
		return link{}
	case p.OnDemand:
		return link{incarnation: p.Incarnation}
	}
	return link{p.Incarnation, p.Since.UnixNano()}
}

// sameGuests reports whether two reports lead to the same peers.
func sameGuests(a, b []contacts.Status) bool {
	return slices.EqualFunc(a, b, func(x, y contacts.Status) bool {
		return x.Name == y.Name && x.Incarnation == y.Incarnation && x.Up == y.Up
	})
}

// reconsider tells run that the voters may name other guests.
func (w *watch) reconsider() {
	select {
	case w.named <- struct{}{}:
	default:
	}
}

package voter

import (
	"slices"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/algo/relay/internal/msg"
	"github.com/conchlock/conch/algo/relay/internal/site"
)

// deferredStay is a STAY with a ticket that the vote shuts out. The voter keeps it until the vote is
// renewed or has ended. The carrier would ask again only after TTL/6, and a program that moves can
// neither go on nor unlock before it has an answer (rule 31).
type deferredStay struct {
	sender msg.Life
	got    algo.Instant
	stay   msg.Stay
}

// deferStay keeps a STAY, in place of any earlier one for that sharer.
func (v *Voter) deferStay(from int, m msg.Stay) {
	v.deferred = slices.DeleteFunc(v.deferred, func(d deferredStay) bool { return d.stay.Number == m.Number })
	if len(v.deferred) < site.MaxInside {
		v.deferred = append(v.deferred, deferredStay{v.site.LifeOf(from), v.site.Now, m})
	}
}

// receiveDeferred handles the deferred STAYs as if they arrived now, once the vote shuts nobody out.
func (v *Voter) receiveDeferred() {
	sealed := !v.vote.term.IsZero() && !v.vote.renewed
	if len(v.deferred) == 0 || sealed {
		return
	}

	list := v.deferred
	v.deferred = nil
	for _, d := range list {
		// The ledger would name the sender's present incarnation, which would then vouch for the sharer.
		from := v.site.Index(d.sender.Peer)
		samePeer := from >= 0 && v.site.LifeOf(from) == d.sender

		// A live carrier has asked again by now. The hold of a dead one must not get a new TTL.
		recent := v.site.Now.Sub(d.got) <= v.site.Retry()

		if samePeer && recent {
			v.receiveStay(from, d.stay)
		}
	}
}

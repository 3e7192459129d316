package voter

import (
	"slices"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/algo/relay/internal/msg"
	"github.com/conchlock/conch/algo/relay/internal/site"
)

// deferredStay is the STAY of a sharer with a ticket, which the voter cannot grant while its vote is
// sealed. Such a sharer may be moving, and its program can neither go on nor unlock before it has an
// answer. Its carrier would ask again only after TTL/6, so the voter keeps the question, and answers
// as soon as it can (rule 31).
type deferredStay struct {
	sender msg.Life
	got    algo.Instant
	stay   msg.Stay
}

// deferStay keeps a STAY, in place of any earlier one for that sharer. If the list is full, the STAY
// is dropped, and its sender has to ask again.
func (v *Voter) deferStay(from int, m msg.Stay) {
	v.deferred = slices.DeleteFunc(v.deferred, func(d deferredStay) bool { return d.stay.Number == m.Number })
	if len(v.deferred) < site.MaxInside {
		v.deferred = append(v.deferred, deferredStay{v.site.LifeOf(from), v.site.Now, m})
	}
}

// receiveDeferred handles the deferred STAYs as if they arrived now, once the vote has been renewed
// or has ended.
func (v *Voter) receiveDeferred() {
	sealed := !v.vote.term.IsZero() && !v.vote.renewed
	if len(v.deferred) == 0 || sealed {
		return
	}

	list := v.deferred
	v.deferred = nil
	for _, d := range list {
		// The sender has restarted or left. The ledger would list the sharer with the new incarnation,
		// which does not know it. That would say that the sharer is out, while it may be inside.
		from := v.site.Index(d.sender.Peer)
		samePeer := from >= 0 && v.site.LifeOf(from) == d.sender
		if !samePeer {
			continue
		}

		// A carrier that is alive would have asked again by now. The hold of a dead one must not get
		// another TTL, for which others would have to wait.
		if v.site.Now.Sub(d.got) > v.site.Retry() {
			continue
		}

		v.receiveStay(from, d.stay)
	}
}

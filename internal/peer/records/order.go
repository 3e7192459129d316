package records

import (
	"slices"
	"strings"
	"time"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/jobs/memo"
	"github.com/conchlock/conch/view"
)

// order tells a waiting pause or resume whether a later one has overtaken it.
//
// The lock's queue does not keep the order of such edits: some go through the holder, and the peers take
// turns. Nor can the clocks of two machines be compared. So an edit notes the stored pause and the other
// waiters when its wait begins. A change that none of those waiters explains comes from a later edit.
type order struct {
	edit Edit

	known   bool             // The next four fields are set.
	found   memo.StoredPause // at the beginning of the wait
	pausers []string         // the authors of the pauses that were already waiting
	resumer bool             // A resume was already waiting.
	blocked bool             // The waiting pauses had no holder that could store them.

	stored time.Time // when a holder was asked to store this edit; zero unless that succeeded
}

// begin notes the state of a lock for which the edit has been waiting at a peer, under a label.
func (o *order) begin(l view.Lock, m *memo.Memo, peer algo.PeerName, label string, since time.Time) {
	o.known, o.found = true, m.StoredPause()
	o.blocked = l.Holder == nil || l.Holder.Share != "" || l.Holder.Silent
	passedOwn := false
	for _, w := range slices.Backward(l.Waiters) {
		switch what, by, _ := strings.Cut(w.Label, labelBy); {
		case !passedOwn && w.Peer == string(peer) && w.Label == label:
			passedOwn = true
		case w.Since.After(since):
		case what == pauseName:
			o.pausers = append(o.pausers, memo.TermsOf(0, by, "").By)
		case what == resumeName:
			o.resumer = true
		}
	}
}

// overtaken reports whether the edit must leave m as it is. In doubt, the job stays paused.
func (o *order) overtaken(m *memo.Memo, now time.Time) bool {
	e, p := o.edit, m.StoredPause()
	switch {
	case e.Kind == Resume:
		return o.known && m.Paused(m.ClusterTime(now)) && !o.isEarlier(p)
	case o.stored.IsZero(): // A failed write can look like a later pause, so only a longer pause wins.
		outlasts := p.Length == 0 || e.Length != 0 && m.Paused(m.ClusterTime(now).Add(e.Length))
		return o.known && p.Exists() && outlasts && !o.isEarlier(p)
	case p.Exists():
		return p.PauseTerms != memo.TermsOf(e.Length, e.By, e.Reason) && !o.isEarlier(p)
	}
	expired := e.Length != 0 && now.Sub(o.stored) >= e.Length
	return o.known && !o.resumer && !expired
}

// isEarlier reports whether a pause was stored or waiting when the edit began to wait.
func (o *order) isEarlier(p memo.StoredPause) bool {
	switch {
	case !slices.Contains(o.pausers, p.By):
		return p == o.found
	case p.By == o.found.By && !o.blocked: // That waiter has stored its pause, and can only repeat it.
		return p.PauseTerms == o.found.PauseTerms
	}
	return true
}

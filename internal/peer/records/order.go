package records

import (
	"slices"
	"strings"
	"time"

	"github.com/conchlock/conch/internal/jobs/memo"
	"github.com/conchlock/conch/view"
)

// order tells a waiting pause or resume whether a later one has overtaken it.
//
// The lock's queue does not keep the order of such edits: some go through the holder, and the peers take
// turns. The clocks of two machines may differ. So an edit notes the stored pause and the other
// waiters when its wait begins. A change that none of those waiters explains comes from a later edit.
type order struct {
	edit   Edit
	began  time.Time
	stored time.Time // when a holder was asked to store this edit; zero unless that succeeded

	known   bool             // The other fields are set.
	found   memo.StoredPause // at the beginning of the wait
	pausers []string         // the authors of the pauses that were already waiting
	blocked bool             // The waiting pauses had no holder that could store them.
	sure    bool             // All waiters were seen, and none was an earlier resume.
}

// noteTime is how long an edit may take to note the beginning of its wait. Edits that are closer
// together than this may take effect in either order.
const noteTime = 2 * time.Second

// isNew reports whether the edit may still call begin.
func (o *order) isNew(now time.Time) bool { return !o.known && now.Sub(o.began) < noteTime }

// begin notes the state of the lock, for which the edit waits under a label.
func (o *order) begin(v view.View, m *memo.Memo, label string) {
	l := v.Lock(o.edit.Lock)
	o.known, o.found, o.sure = true, m.StoredPause(), len(v.Silent) == 0 && l.More == 0
	o.blocked = l.Holder == nil || l.Holder.Share != "" || l.Holder.Silent
	passedOwn := false
	for _, w := range slices.Backward(l.Waiters) {
		switch what, by, _ := strings.Cut(w.Label, labelBy); {
		case !passedOwn && w.Peer == v.Peer && w.Label == label:
			passedOwn = true
		case w.Since.After(o.began):
		case what == pauseName:
			o.pausers = append(o.pausers, memo.TermsOf(0, by, "").By)
		case what == resumeName:
			o.sure = false
		}
	}
}

// overtaken reports whether the edit must leave m as it is. In doubt, the job stays paused.
func (o *order) overtaken(m *memo.Memo, now time.Time) bool {
	e, p := o.edit, m.StoredPause()
	later := p.Exists() && !o.isNew(now) && !o.isEarlier(m)
	switch {
	case e.Kind == Resume:
		return later && m.Paused(m.ClusterTime(now))
	case o.stored.IsZero() || !o.sure: // The change may be an earlier edit or a failed write, so only a longer pause wins.
		return later && (p.Length == 0 || e.Length != 0 && m.Paused(m.ClusterTime(now).Add(e.Length)))
	case p.Exists():
		return later && p.PauseTerms != memo.TermsOf(e.Length, e.By, e.Reason)
	}
	expired := e.Length != 0 && now.Sub(o.stored) >= e.Length
	return !expired
}

// isEarlier reports whether the pause of m was stored or waiting when the edit began to wait.
func (o *order) isEarlier(m *memo.Memo) bool {
	switch p := m.StoredPause(); {
	case !o.known: // The voters were out of reach, so only the clocks can tell.
		return p.Before(m.ClusterTime(o.began).Add(noteTime))
	case !slices.Contains(o.pausers, p.By):
		return p == o.found
	case p.By == o.found.By && !o.blocked: // That waiter has stored its pause, and can only repeat it.
		return p.PauseTerms == o.found.PauseTerms
	}
	return true
}

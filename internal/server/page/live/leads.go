package live

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/conchlock/conch/internal/health/problems"
	"github.com/conchlock/conch/view"
)

// leadsRest is how often the history of leads is read while no leader changes. That finds the leads that were
// too short for any view.
const leadsRest = time.Minute

// leadsReader decides when to read the history of leads, for which every peer has to read its files.
type leadsReader struct {
	tokens  []uint64    // of the leaders in the last view; only see uses them
	changed atomic.Bool // A leader has come or gone since the last read.
	read    time.Time   // only askLeads uses it
}

// see takes note of the leaders in a view.
func (r *leadsReader) see(v *view.View) {
	var tokens []uint64
	for i := range v.Locks {
		if h := v.Locks[i].Holder; h != nil && h.Leads {
			tokens = append(tokens, h.Token)
		}
	}

	if !slices.Equal(tokens, r.tokens) {
		r.tokens = tokens
		r.changed.Store(true)
	}
}

// askLeads reads the history if that is due. It reports no answer while a peer is silent, so that poll does
// not back off.
func (f *follower) askLeads(ctx context.Context) (change, bool) {
	changed := f.leads.changed.Swap(false)
	if !changed && time.Since(f.leads.read) < leadsRest {
		return func(*state) {}, false
	}
	f.leads.read = time.Now()

	ctx, cancel := context.WithTimeout(ctx, answerTime)
	defer cancel()
	locks := f.locks.Load()
	leads, err := f.source.Holds(ctx, problems.RecentLeads("", locks.At))
	if err != nil { // The other findings do not depend on the history.
		leads = view.Holds{}
	}
	f.recent.Store(&leads)
	return func(s *state) { s.setLeads(&leads) }, err == nil && len(locks.Silent) == 0
}

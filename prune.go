package conch

import (
	"cmp"
	"context"
	"time"

	"github.com/conchlock/conch/internal/records"
	"github.com/conchlock/conch/view"
)

// Pruning selects what Prune removes. Set either Notes or Jobs.
type Pruning struct {
	// Prefix is how the names of the locks begin. If it is empty, all locks are selected.
	Prefix string
	// Notes selects the notes of these locks, and Jobs the records of their jobs. Paused jobs stay.
	Notes, Jobs bool
	// OlderThan leaves the jobs that have begun or ended a run within this time.
	OlderThan time.Duration
	// DryRun makes Prune count what is selected, and change nothing.
	DryRun bool
}

// Prune removes the notes or the job records of many locks, to make room at the voters. A job without
// its record runs again, even for a key that it has done.
//
// Prune takes each lock for a moment. It goes on without those that others hold for five seconds, and
// counts them as busy. If too few voters answer, it fails with ErrIncomplete. After any error it can be
// repeated. This peer records the request in its audit log, unless it is a dry run. It needs r.By.
func (p *Peer) Prune(ctx context.Context, what Pruning, r Request) (view.Pruned, error) {
	return p.editor().Prune(ctx, what, r)
}

func (e editor) Prune(ctx context.Context, what Pruning, r Request) (view.Pruned, error) {
	p, by := records.Pruning(what), records.Author(r)
	if err := cmp.Or(p.Check(), by.Check()); err != nil {
		return view.Pruned{}, prefixed(err)
	}
	pruned, err := e.from.Prune(ctx, p, by)
	return pruned, prefixed(err)
}

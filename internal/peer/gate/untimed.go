package gate

import (
	"context"
	"sync"

	"github.com/conchlock/conch/internal/hold/locker"
	"github.com/conchlock/conch/internal/jobs/memo"
	"github.com/conchlock/conch/internal/jobs/reservation"
)

// After a refused write, relay goes on with the memo before it, although the voters' disks may take the
// refused one later. Then no voter times the reservation that keeps callers out, and their requests keep
// relay from reading the disks again. So the gate writes such a reservation back (L6).

// obstacle is a reservation that has kept a caller out.
type obstacle struct {
	lock  string
	nonce uint64
}

// maxObstacles is how many may wait for checkObstacles.
const maxObstacles = 64

// report never blocks. A report that is dropped comes again with the next request for the lock.
func (g *Gate) report(o obstacle) {
	select {
	case g.obstacles <- o:
	default:
	}
}

// checkObstacles calls ensureTimed for the reports, at most once in maxCheck for each lock, until ctx ends.
func (g *Gate) checkObstacles(ctx context.Context) {
	var checks sync.WaitGroup
	defer checks.Wait()
	var recent sync.Map // by lock
	for {
		select {
		case <-ctx.Done():
			return
		case o := <-g.obstacles:
			if _, found := recent.LoadOrStore(o.lock, true); found {
				continue
			}
			checks.Go(func() {
				defer recent.Delete(o.lock)
				ctx, cancel := context.WithTimeout(ctx, maxCheck)
				defer cancel()
				g.ensureTimed(ctx, o)
				<-ctx.Done()
			})
		}
	}
}

// ensureTimed writes a reservation back unchanged if the voters store another one, or none.
func (g *Gate) ensureTimed(ctx context.Context, o obstacle) {
	claim := reservation.Claim{Purpose: reservation.ToVisit, Selector: reservation.Selector{Nonce: o.nonce}}
	if stored, err := g.voters.Reservation(ctx, o.lock); err != nil || claim.Selects(stored) {
		return
	}
	c := caller{g, o.lock, locker.Request{Unlisted: true, Claim: claim}}
	if h, err := c.enter(ctx); err == nil {
		_ = h.Remember(ctx, func(*memo.Memo) error { return nil }) // The next report tries again.
		_ = h.Release()
	}
}

package session

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/rpc/fault"
	"github.com/conchlock/conch/internal/text/words"
)

// Drain waits until no client relies on a hold any more: each has released its holds, or their
// leases have ended. It does not wait for holds that were let go. If it takes long, it calls warn
// once, with the holds that it waits for. Stop must have been called.
func (t *Table) Drain(warn func(text string)) {
	said := false
	for {
		t.mu.Lock()
		var until algo.Instant
		for _, s := range t.byID {
			for _, r := range s.requests {
				if !r.letGo {
					until = max(until, r.leaseEnd)
				}
			}
		}
		t.mu.Unlock()
		left := until.Sub(t.cfg.Clock())
		if left <= 0 {
			return
		}
		select {
		case <-time.After(min(time.Duration(left), drainQuiet)):
			if !said && left > algo.Duration(drainQuiet) {
				said = true
				warn(t.awaited(time.Duration(left)))
			}
		case <-t.released:
		}
	}
}

// drainQuiet is how long Drain waits before it warns.
const drainQuiet = 2 * time.Second

// awaited describes the holds that Drain waits for.
func (t *Table) awaited(left time.Duration) string {
	t.mu.Lock()
	defer t.mu.Unlock()
	var holds []string
	for _, s := range t.byID {
		for _, r := range s.requests {
			if r.leaseEnd > t.cfg.Clock() && !r.letGo {
				holds = append(holds, strings.TrimSuffix(fmt.Sprintf("%s (%s)", r.Lock, r.Options.Label), " ()"))
			}
		}
	}
	slices.Sort(holds)
	return fmt.Sprintf("waits until programs have released their locks, for %s at most: %s", left.Round(time.Second), words.List(holds))
}

// Stop refuses new sessions and requests, and extends no lease of a hold without a ticket. It ends
// the calls that wait, and all requests that have had no lease. It lets go of the holds that have
// tickets.
func (t *Table) Stop() {
	t.stop()
	movable := t.cfg.Queue.Movable() == nil
	t.mu.Lock()
	t.stopped, t.movable = true, movable
	now := t.cfg.Clock()
	var calls []*call
	unleased, ticketed := make(map[*request]*Session), make(map[*request]*Session)
	for _, s := range t.byID {
		for _, r := range s.requests {
			calls = append(calls, r.waiting...)
			r.waiting = nil
			cannotMoveYet := r.Ticket == "" || t.ticketArrives(r) > now
			if r.leaseEnd != 0 && cannotMoveYet {
				t.carried = now.Add(t.roundTrip())
			}
			if r.leaseEnd == 0 {
				s.remove(r)
				unleased[r] = s
			} else if r.Ticket != "" {
				ticketed[r] = s
			}
		}
	}
	t.mu.Unlock()
	for _, c := range calls {
		c.finish(fault.ErrClosed)
	}
	for r, s := range unleased {
		s.abandon(r, fault.ErrClosed, false)
	}
	for r, s := range ticketed {
		s.letGoForStop(r)
	}
}

// roundTrip is how long a stopping peer allows for a message and for the reaction to it.
func (t *Table) roundTrip() algo.Duration {
	return min(t.cfg.TTL()/20, algo.Duration(maxRoundTrip))
}

// maxRoundTrip is below drainQuiet, so that Drain never warns of this wait.
const maxRoundTrip = 1500 * time.Millisecond

// ticketArrives returns when the client must have the ticket of a hold. The caller holds table.mu.
func (t *Table) ticketArrives(r *request) algo.Instant {
	if r.issued == 0 {
		return 0
	}
	return r.issued.Add(t.roundTrip())
}

// letGoForStop lets a hold go as soon as its client must have the ticket. A client that unlocks before
// the ticket arrives can free the lock only at this peer, and only while this peer carries the hold.
//
// While other holds delay the stop by a round trip, the hold is still renewed. Its client may have no
// other peer, and then needs the whole lease for the restart.
func (s *Session) letGoForStop(r *request) {
	t := s.table
	t.mu.Lock()
	until := max(t.carried, t.ticketArrives(r))
	t.mu.Unlock()

	left := until.Sub(t.cfg.Clock())
	if left <= 0 {
		s.letGo(r, reasonStop)
		return
	}
	time.AfterFunc(time.Duration(left), func() { s.letGo(r, reasonStop) })
}

func (t *Table) isStopped() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.stopped
}

// wakeDrain tells Drain that a hold was released or let go.
func (t *Table) wakeDrain() {
	select {
	case t.released <- struct{}{}:
	default:
	}
}

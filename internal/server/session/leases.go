package session

import (
	"context"
	"time"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/rpc/fault"
)

var errStopping = fault.Lost("the peer is being stopped")

// Holding names a hold for its client.
type Holding struct {
	// Lock is the name as the client wrote it.
	Lock  string
	Token algo.Token
	// AskedBy and AskedReason say who has asked the holder for the lock, and why.
	AskedBy, AskedReason string
}

// Lease tells a client how long it may rely on a hold.
type Lease struct {
	Holding
	// Length counts from Asked, a reading of the client's clock. If the client has sent none,
	// Asked is 0 and Length counts from now.
	Asked  int64
	Length time.Duration
	// Lowest is that of locker.Hold.
	Lowest algo.Token
	// Group is the index of the hold's length in later renewals.
	Group uint32
}

// Ended tells a client that it must stop relying on a hold.
type Ended struct {
	Holding
	Cause error
}

// Report is the answer to a keep-alive.
type Report struct {
	// Leases has a lease for every hold that goes on. It is empty if Renewal is set.
	Leases []Lease
	Ended  []Ended
	// Listing is the number of a long list of leases, and otherwise 0. Renewal, if not nil, gives
	// new lengths to the leases of that list.
	Listing uint64
	Renewal *Renewal
	// Stopping says that Table.Stop was called.
	Stopping bool
	// PeersTTL is the TTL by which the client must time its calls from now on.
	PeersTTL time.Duration
}

// KeepAlive renews the leases of all holds. If wait is positive, it first waits at most that long
// for news of them. The argument listing is the latest Report.Listing that the client has, or 0.
func (s *Session) KeepAlive(ctx context.Context, wait time.Duration, listing uint64) Report {
	s.table.countKeepAlive(1)
	if wait > 0 {
		s.awaitNews(ctx, wait)
		if listing != 0 {
			s.awaitRound()
		}
	}
	report := Report{PeersTTL: s.pace()}
	report.Leases, report.Ended = s.leases()
	s.table.countKeepAlive(1 + len(report.Leases)/leasesPerUnit)
	report.Stopping = s.table.isStopped()
	s.abridge(&report, listing)
	return report
}

// leases returns a lease for each hold that goes on, and lists those that have ended. These stay
// in the session until their deadline, so that the client has time to stop.
func (s *Session) leases() (leases []Lease, ended []Ended) {
	s.table.mu.Lock()
	var holds []*request
	for _, r := range s.requests {
		if r.hold != nil {
			holds = append(holds, r)
		}
	}
	s.table.mu.Unlock()
	leases = make([]Lease, 0, len(holds))
	now := s.table.cfg.Clock() // Holds that were renewed together get the same length.
	for _, r := range holds {
		cause := r.hold.Err()
		if cause == nil {
			if l, ok := s.lease(r, now); ok {
				leases = append(leases, l)
				continue
			}
			if !s.table.isStopped() {
				continue // It was released just now.
			}
			cause = errStopping
		}
		ended = append(ended, Ended{r.holding(), cause})
		if deadline := r.hold.Deadline(); !deadline.IsZero() && deadline.Before(time.Now()) {
			s.discard(r)
		}
	}
	return leases, ended
}

// lease gives a lease for a hold, unless the hold was removed or the peer is stopping. The lease
// is at most as long as the peers' TTL, which is how long a peer waits after a crash. The caller
// has just read now, so a pause since then makes the lease shorter, not longer.
func (s *Session) lease(r *request, now algo.Instant) (l Lease, ok bool) {
	t := s.table
	end := min(now.Add(t.cfg.TTL()), r.hold.Until())
	t.mu.Lock()
	defer t.mu.Unlock()
	switch {
	case s.requests[r.ID] != r:
		return l, false
	case r.Ticket != "":
		t.outlived = max(t.outlived, end)
	case !t.stopped:
	case s.client.Moves && t.movable: // The client has until then to ask for a ticket.
		end = min(end, r.leaseEnd)
	default:
		return l, false
	}
	if s.calls > 0 {
		s.live(now)
	}
	from, until := s.got, min(end, s.expires)
	if s.asked == 0 {
		from = now
	}
	r.leaseEnd = max(r.leaseEnd, until)
	s.arm(s.lapses(r), now)
	return Lease{Holding: r.holding(), Asked: s.asked, Length: t.shorten(until.Sub(from)), Lowest: r.hold.Lowest()}, true
}

// clientDrift is the drift for which every client allows by itself, in parts per million.
const clientDrift = 1000

// shorten returns the length of a lease for a client whose clock is as slow as may be. Like a peer,
// it subtracts twice the drift. Clients do not know the bound, so the peer subtracts the rest.
func (t *Table) shorten(length algo.Duration) time.Duration {
	excess := 2 * float64(max(0, t.cfg.Drift-clientDrift)) / 1e6
	return time.Duration(length) - time.Duration(excess*float64(max(0, length)))
}

func (r *request) holding() Holding {
	by, reason := r.hold.AskedBy()
	return Holding{Lock: r.Spelling, Token: r.hold.Token(), AskedBy: by, AskedReason: reason}
}

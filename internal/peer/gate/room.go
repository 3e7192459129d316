package gate

import (
	"context"
	"sync"

	"github.com/conchlock/conch/internal/hold/quota"
	"github.com/conchlock/conch/internal/jobs/reservation"
	"github.com/conchlock/conch/internal/peer/node"
	"github.com/conchlock/conch/internal/rpc/fault"
)

// A cluster has up to maxReserved reservations, which take at most a third of a voter's store. The last
// keptReserved are for clients that have few.
const (
	maxReserved  = 20 << 10
	keptReserved = 4 << 10
)

// room counts the reservations that are about to begin at this peer, and that no voter stores yet.
type room struct {
	limit quota.Limit

	mu      sync.Mutex
	total   int
	clients map[string]int
}

// add changes a client's count, and returns the counts before.
func (r *room) add(client string, n int) reservation.Usage {
	r.mu.Lock()
	defer r.mu.Unlock()
	before := reservation.Usage{Own: r.clients[client], Total: r.total}
	r.total += n
	if r.clients[client] += n; r.clients[client] == 0 {
		delete(r.clients, client)
	}
	return before
}

// takeRoom counts a new reservation until its visit ends, and fails if the caller may have no more.
func (c *caller) takeRoom(ctx context.Context, visit *node.Hold) error {
	pending := c.room.add(c.Claim.Client, 1)
	visit.Tie(func(error) { c.room.add(c.Claim.Client, -1) })
	stored, err := c.voters.Reservations(ctx, c.Claim.Client)
	switch own, total := stored.Own+pending.Own, stored.Total+pending.Total; {
	case err != nil:
		return fault.Wait{Text: "no voter says how many locks are reserved: " + err.Error()}.Wrap(errUnread)
	case total >= c.room.limit.Max:
		return fault.Errorf(fault.ErrTooMany, "%d locks are reserved in the cluster, and that is the limit: release some first", total)
	case c.room.limit.Exceeded(own, total):
		return fault.Errorf(fault.ErrTooMany, "this client has reserved %d locks, and the rest is kept for others: release some first", own)
	}
	return nil
}

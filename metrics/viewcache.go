package metrics

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/internal/health/probe"
	"github.com/conchlock/conch/view"
)

// viewCache keeps what the metrics need of a view of all locks, from one scrape for the next ones.
type viewCache struct {
	mu     sync.Mutex
	until  time.Time
	latest digest
}

// digest is the part of a view that is kept. It is never changed.
type digest struct {
	reservations []prometheus.Metric
	stores       view.View // without its locks
}

// get returns a recent digest, with a label for at most limit locks.
func (c *viewCache) get(peer *conch.Peer, limit int) digest {
	c.mu.Lock()
	defer c.mu.Unlock()
	if time.Now().Before(c.until) {
		return c.latest
	}

	v, _ := peer.Look(context.Background(), "") // Look bounds its own wait, and fails only at a closed peer.
	reservations := reservationMetrics(&v, limit)
	v.Locks = nil
	c.latest, c.until = digest{reservations, v}, time.Now().Add(jobsFresh)
	return c.latest
}

// reservations returns the metrics of the reserved locks. A voter that stores no reservation asks nobody.
func (c *viewCache) reservations(peer *conch.Peer, stored, limit int) []prometheus.Metric {
	if stored == 0 {
		return reservationMetrics(&view.View{}, limit)
	}
	return c.get(peer, limit).reservations
}

// survives returns how many more voters may fail. It asks the other peers only if a voter that counts may have
// a failed disk without announcing it, as in a cluster from a list.
func (c *viewCache) survives(peer *conch.Peer, h view.Health, limit int) int {
	isUnannounced := func(v view.Voter) bool { return v.Votes && v.StateFile == view.StateFileUnknown }
	if h.Survives <= 0 || !slices.ContainsFunc(h.Voters, isUnannounced) {
		return h.Survives
	}

	stores := c.get(peer, limit).stores
	h.Voters = slices.Clone(h.Voters)
	probe.AddStores(&h, &stores)
	return h.Survives
}

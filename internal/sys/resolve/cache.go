package resolve

import (
	"context"
	"net"
	"slices"
	"sync"
	"time"
)

// staleAfter is how long a caller waits for fresh addresses if there are earlier ones.
const staleAfter = 100 * time.Millisecond

// Cache serves callers that try again and again, but have less time for each attempt than a lookup
// may take. A lookup goes on when its caller gives up, and a later caller gets its result.
type Cache struct {
	lookup Lookup
	open   context.Context // It ends with Close.
	shut   context.CancelFunc
	work   sync.WaitGroup

	mu    sync.Mutex
	hosts map[string]*entry
}

type entry struct {
	ips     []string      // from the latest lookup that got an answer
	err     error         // of the latest lookup
	pending chan struct{} // closed when the current lookup ends; nil without one
}

// NewCache returns a cache that uses lookup, which is usually Resolver.Host.
func NewCache(lookup Lookup) *Cache {
	c := &Cache{lookup: lookup, hosts: make(map[string]*entry)}
	c.open, c.shut = context.WithCancel(context.Background())
	return c
}

// Host looks up a host. If the name servers are slow or do not answer, it returns the addresses
// that they gave last.
func (c *Cache) Host(ctx context.Context, host string) ([]string, error) {
	c.mu.Lock()
	if c.open.Err() != nil {
		c.mu.Unlock()
		return nil, net.ErrClosed
	}
	e := c.refresh(host)
	pending := e.pending
	var stale <-chan time.Time
	if len(e.ips) > 0 {
		stale = time.After(staleAfter)
	}
	c.mu.Unlock()
	select {
	case <-pending:
	case <-stale:
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(e.ips) == 0 {
		return nil, e.err
	}
	return slices.Clone(e.ips), nil
}

// refresh returns the entry of a host, with a lookup under way. The caller holds c.mu.
func (c *Cache) refresh(host string) *entry {
	e := c.hosts[host]
	if e == nil {
		e = new(entry)
		c.hosts[host] = e
	}
	if e.pending != nil {
		return e
	}
	e.pending = make(chan struct{})
	c.work.Go(func() {
		ips, err := c.lookup(c.open, host)
		c.mu.Lock()
		defer c.mu.Unlock()
		if isAnswer(err) {
			e.ips = ips
		}
		close(e.pending)
		e.err, e.pending = err, nil
	})
	return e
}

// Close ends all lookups.
func (c *Cache) Close() {
	c.mu.Lock()
	c.shut()
	c.mu.Unlock()
	c.work.Wait()
}

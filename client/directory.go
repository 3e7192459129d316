package client

import (
	"context"
	"fmt"
	"hash/maphash"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/internal/certs"
	"github.com/conchlock/conch/internal/env"
	"github.com/conchlock/conch/internal/local"
)

// directory knows where the peers of a client are, and which cluster they belong to.
type directory struct {
	ctx   context.Context // It ends with the client.
	on    env.Client
	certs *certs.Source

	invited, learns bool         // See access.
	seed            maphash.Seed // See arrange.

	mu         sync.Mutex
	addrs      []string            // The slice is replaced, never changed.
	ips        map[string][]string // These are the latest results for the addresses with a host name.
	lookedUp   chan struct{}       // It is closed when the current lookup ends, and nil without one.
	known      *member             // Other peers must be of its cluster.
	confirming bool                // The goroutine of confirm runs.
	last       target              // It has answered last.
	surveyed   bool                // The targets have been compared, and no two are of different clusters.
	choosing   *choice             // It is nil unless pick is waiting for one.
	shared     map[target]*link    // These serve the calls that need no session.
}

func newDirectory(ctx context.Context, a access, on env.Client) (*directory, error) {
	addrs, err := local.Split(a.addr)
	if err != nil {
		return nil, err
	}
	d := &directory{ctx: ctx, on: on, addrs: addrs, ips: make(map[string][]string), shared: make(map[target]*link)}
	d.invited, d.learns, d.seed = a.invited, a.learns, maphash.MakeSeed()
	if d.learns {
		d.addrs = d.arrange(addrs)
	}
	d.surveyed = a.invited // The CA of a credential is that of one cluster.
	if a.tls != (conch.TLS{}) && slices.ContainsFunc(addrs, local.IsTCP) {
		if d.certs, err = certs.Open(certs.Settings(a.tls), nil); err != nil {
			return nil, fmt.Errorf("TLS: %w", err)
		}
	}
	return d, nil
}

func (d *directory) close() {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, l := range d.shared {
		l.close()
	}
}

// targets lists the places to try. The first call makes sure that they are of one cluster.
func (d *directory) targets() (list []target, err error) {
	d.resolve()
	d.mu.Lock()
	for _, addr := range d.addrs {
		for _, ip := range d.ips[addr] {
			list = append(list, target{addr, ip})
		}
		if len(d.ips[addr]) == 0 {
			list = append(list, target{addr: addr})
		}
	}
	fresh := !d.surveyed && d.known == nil
	d.mu.Unlock()
	if fresh && len(list) > 1 {
		if err := d.survey(list); err != nil {
			return nil, err
		}
	}
	return list, nil
}

// A lookup goes on in the background after these times. The outage that makes a hold move
// may affect the name server, too, so earlier results are soon good enough.
const (
	firstLookupTime = time.Second
	nextLookupTime  = 50 * time.Millisecond
)

// resolve looks up the host names among the addresses.
func (d *directory) resolve() {
	d.mu.Lock()
	if d.lookedUp == nil {
		d.lookedUp = make(chan struct{})
		go d.lookUp(d.addrs)
	}
	done, limit := d.lookedUp, nextLookupTime
	if len(d.ips) == 0 && d.known == nil {
		limit = firstLookupTime
	}
	d.mu.Unlock()
	select {
	case <-done:
	case <-time.After(limit):
	case <-d.ctx.Done():
	}
}

func (d *directory) lookUp(addrs []string) {
	var all sync.WaitGroup
	for _, addr := range addrs {
		host, _, _ := net.SplitHostPort(addr)
		if _, err := netip.ParseAddr(host); err == nil || host == "localhost" || !local.IsTCP(addr) {
			continue
		}
		all.Go(func() {
			if ips, err := d.on.Lookup(d.ctx, host); err == nil { // Otherwise dialing reports it.
				d.mu.Lock()
				defer d.mu.Unlock()
				d.ips[addr] = ips
			}
		})
	}
	all.Wait()
	d.mu.Lock()
	defer d.mu.Unlock()
	close(d.lookedUp)
	d.lookedUp = nil
}

// prune closes the shared links to all but the given targets.
func (d *directory) prune(keep []target) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for t, l := range d.shared {
		if !slices.Contains(keep, t) {
			l.close()
			delete(d.shared, t)
		}
	}
}

// link returns the shared link to a target.
func (d *directory) link(t target) *link {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.shared[t] == nil {
		d.shared[t] = d.newLink(t, nil)
	}
	return d.shared[t]
}

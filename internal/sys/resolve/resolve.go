// Package resolve looks up host names in less time than a lease lasts, even if a name server does
// not answer. The system's resolver asks one server after the other, and by default waits 5 s for
// each.
package resolve

import (
	"cmp"
	"context"
	"errors"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"
)

const (
	// headStart is how long the system's resolver works alone.
	headStart = 200 * time.Millisecond
	// patience is how long the first name server gets before the answer of another one counts. The
	// others may be public servers, which give other answers.
	patience = time.Second
)

// Lookup returns the IP addresses of a host.
type Lookup = func(ctx context.Context, host string) ([]string, error)

// Resolver looks up host names. A lookup of the system's resolver cannot be interrupted, so Resolver
// has at most one for each host, which all callers share.
type Resolver struct {
	system Lookup
	direct func() []Lookup // It returns one for each name server, in the order of resolv.conf.

	mu        sync.Mutex
	flights   map[string]*flight
	overruled map[string]bool // hosts for which the system has last contradicted a later name server
}

// flight is a lookup of the system's resolver.
type flight struct {
	began time.Time
	done  chan struct{}
	ips   []string
	err   error

	rival []string // the latest answer of a later name server, guarded by Resolver.mu
}

// New returns a resolver that uses the configuration of this machine.
func New() *Resolver { return newResolver(net.DefaultResolver.LookupHost, nameServers) }

func newResolver(system Lookup, direct func() []Lookup) *Resolver {
	return &Resolver{system: system, direct: direct, flights: make(map[string]*flight), overruled: make(map[string]bool)}
}

// Host is like net.LookupHost. If the system's resolver is slow, Host also asks each name server
// directly. It takes the first server's addresses at once. It takes those of a later server after a
// second, unless the system's resolver has contradicted that server in the previous lookup. Only the
// system's resolver can make Host fail, because that may know sources other than DNS.
func (r *Resolver) Host(ctx context.Context, host string) ([]string, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	f, overruled := r.join(host)
	answers, latest := make(chan answer), make([]*answer, maxServers)
	hedge, overdue := time.After(headStart), time.After(time.Until(f.began.Add(patience)))
	for silent := false; ; {
		select {
		case <-f.done:
			return slices.Clone(f.ips), f.err
		case <-hedge:
			for server, lookup := range r.direct() {
				go poll(ctx, host, server, lookup, answers)
			}
		case <-overdue:
			silent = !overruled
		case a := <-answers:
			latest[a.server] = &a
		case <-ctx.Done():
			return nil, &net.DNSError{UnwrapErr: ctx.Err(), Err: "no answer in time", Name: host, IsTimeout: true}
		}
		best := cmp.Or(latest...)
		if best == nil || len(best.ips) == 0 {
			continue
		}
		if best.server > 0 {
			r.mu.Lock()
			f.rival = slices.Clone(best.ips)
			r.mu.Unlock()
		}
		if best.server == 0 || silent {
			return best.ips, nil
		}
	}
}

// join returns the system's lookup of a host, and begins one if none is under way.
func (r *Resolver) join(host string) (f *flight, overruled bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.flights[host] == nil {
		r.flights[host] = &flight{began: time.Now(), done: make(chan struct{})}
		go r.fly(host, r.flights[host])
	}
	return r.flights[host], r.overruled[host]
}

// fly asks the system's resolver. It outlasts its callers, because a late answer shows that the first
// name server is only slow.
func (r *Resolver) fly(host string, f *flight) {
	f.ips, f.err = r.system(context.Background(), host)
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.flights, host)
	delete(r.overruled, host)
	agrees := slices.ContainsFunc(f.ips, func(ip string) bool { return slices.Contains(f.rival, ip) })
	if isAnswer(f.err) && f.rival != nil && !agrees {
		r.overruled[host] = true
	}
	close(f.done)
}

// isAnswer reports whether a lookup has found addresses, or has learned that there are none.
func isAnswer(err error) bool {
	failure, ok := errors.AsType[*net.DNSError](err)
	return err == nil || ok && failure.IsNotFound
}

// IPs is like Host, but returns parsed addresses.
func (r *Resolver) IPs(ctx context.Context, host string) ([]netip.Addr, error) {
	found, err := r.Host(ctx, host)
	var ips []netip.Addr
	for _, text := range found {
		if ip, err := netip.ParseAddr(text); err == nil {
			ips = append(ips, ip)
		}
	}
	return ips, err
}

// Listen is like net.Listen for TCP, which prefers an IPv4 address if the host has several.
func Listen(addr string) (net.Listener, error) {
	host, port, err := net.SplitHostPort(addr)
	if err != nil || host == "" {
		return net.Listen("tcp", addr)
	}
	ips, err := New().Host(context.Background(), host)
	if err != nil {
		return nil, &net.OpError{Op: "listen", Net: "tcp", Err: err}
	}
	first := slices.IndexFunc(ips, func(ip string) bool { return net.ParseIP(ip).To4() != nil })
	return net.Listen("tcp", net.JoinHostPort(ips[max(first, 0)], port))
}

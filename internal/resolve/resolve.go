// Package resolve looks up host names in less time than a lease lasts, even if a name server does
// not answer. The system's resolver asks one server after the other, and by default waits 5 s for
// each.
package resolve

import (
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
	// askAgain is how often the name servers are asked while the system's resolver hangs. A packet
	// may have been lost, and the name of a container exists only while the container runs.
	askAgain = 500 * time.Millisecond
	// maxServers is the number of name servers that resolv.conf can have.
	maxServers = 3
)

// Lookup returns the IP addresses of a host.
type Lookup = func(ctx context.Context, host string) ([]string, error)

// Host is like net.LookupHost. If the system's resolver is slow, Host also asks each name server
// directly, and returns the first addresses that it gets. Only the system's resolver can make it
// fail, because that may know sources other than DNS.
func Host(ctx context.Context, host string) ([]string, error) {
	servers := new(servers)
	var direct []Lookup
	for i := range maxServers {
		direct = append(direct, (&net.Resolver{PreferGo: true, Dial: servers.only(i)}).LookupHost)
	}
	return hedge(ctx, host, net.DefaultResolver.LookupHost, direct)
}

// IPs is like Host, but returns parsed addresses.
func IPs(ctx context.Context, host string) ([]netip.Addr, error) {
	found, err := Host(ctx, host)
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
	ips, err := Host(context.Background(), host)
	if err != nil {
		return nil, &net.OpError{Op: "listen", Net: "tcp", Err: err}
	}
	first := slices.IndexFunc(ips, func(ip string) bool { return net.ParseIP(ip).To4() != nil })
	return net.Listen("tcp", net.JoinHostPort(ips[max(first, 0)], port))
}

// hedge returns the result of the first lookup, unless one of the others succeeds before. They
// begin after headStart, and are repeated at intervals of askAgain.
func hedge(ctx context.Context, host string, first Lookup, others []Lookup) ([]string, error) {
	type result struct {
		ips []string
		err error
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	results := make(chan result)
	ask := func(lookup Lookup, mayFail bool) {
		if ips, err := lookup(ctx, host); err == nil || mayFail {
			select {
			case results <- result{ips, err}:
			case <-ctx.Done():
			}
		}
	}
	go ask(first, true)
	for pause := headStart; ; pause = askAgain {
		select {
		case r := <-results:
			return r.ips, r.err
		case <-time.After(pause):
			for _, lookup := range others {
				go ask(lookup, false)
			}
		case <-ctx.Done():
			return nil, &net.DNSError{UnwrapErr: ctx.Err(), Err: "no answer in time", Name: host, IsTimeout: true}
		}
	}
}

// servers numbers the name servers in the order in which Go's resolver dials them. That leaves
// the reading of resolv.conf to package net.
type servers struct {
	mu    sync.Mutex
	addrs []string
}

var errOtherServer = errors.New("another lookup asks this name server")

// only returns a function for net.Resolver.Dial that refuses all servers except number i.
func (s *servers) only(i int) func(ctx context.Context, network, addr string) (net.Conn, error) {
	return func(ctx context.Context, network, addr string) (net.Conn, error) {
		if s.number(addr) != i {
			return nil, errOtherServer
		}
		return new(net.Dialer).DialContext(ctx, network, addr)
	}
}

func (s *servers) number(addr string) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !slices.Contains(s.addrs, addr) {
		s.addrs = append(s.addrs, addr)
	}
	return slices.Index(s.addrs, addr)
}

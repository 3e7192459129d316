package resolve

import (
	"context"
	"errors"
	"net"
	"slices"
	"sync"
	"time"
)

const (
	// askAgain is how often the name servers are asked while the system's resolver hangs. A packet
	// may have been lost, and the name of a container exists only while the container runs.
	askAgain = 500 * time.Millisecond
	// slowAnswer is how long one query at a time may wait for a name server.
	slowAnswer = 2 * time.Second
	// maxServers is the number of name servers that resolv.conf can have.
	maxServers = 3
)

// answer is what a name server has said. It has no addresses if the server does not know the host.
type answer struct {
	server int
	ips    []string
}

// poll asks a name server at intervals of askAgain until ctx ends. At most two queries are open: one
// that waits for a slow answer, and one that the next replaces.
func poll(ctx context.Context, host string, server int, lookup Lookup, answers chan<- answer) {
	ask := func(limit time.Duration) {
		limited, cancel := context.WithTimeout(ctx, limit)
		defer cancel()
		if ips, err := lookup(limited, host); isAnswer(err) {
			select {
			case answers <- answer{server, ips}:
			case <-ctx.Done():
			}
		}
	}
	slow := make(chan struct{}, 1)
	for ctx.Err() == nil {
		next := time.After(askAgain)
		select {
		case slow <- struct{}{}:
			go func() {
				ask(slowAnswer)
				<-slow
			}()
		default:
			ask(askAgain)
		}
		select {
		case <-next:
		case <-ctx.Done():
		}
	}
}

// nameServers returns a lookup for each name server that resolv.conf may have.
func nameServers() (direct []Lookup) {
	servers := new(servers)
	for i := range maxServers {
		direct = append(direct, (&net.Resolver{PreferGo: true, Dial: servers.only(i)}).LookupHost)
	}
	return direct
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
		conn, err := new(net.Dialer).DialContext(ctx, network, addr)
		if err == nil { // Package net would go on reading until its own timeout.
			context.AfterFunc(ctx, func() { _ = conn.Close() })
		}
		return conn, err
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

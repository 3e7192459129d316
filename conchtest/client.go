package conchtest

import (
	"context"
	"errors"
	"net"
	"strings"
	"sync"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/client"
	"github.com/conchlock/conch/internal/rpc/local"
	"github.com/conchlock/conch/internal/sys/env"
)

// Client returns a new client of the named peer. As with client.New, the first call of
// Lock opens its session. With several names, as in "a,b,c", the client begins at the first
// peer, and takes its holds and requests to another one when that fails.
//
// The configure functions may set TTL, Label and Eager. They must leave Addr and TLS alone.
func (c *Cluster) Client(name string, configure ...func(*client.Config)) *client.Client {
	c.t.Helper()
	const dir = "conchtest/"
	var addrs []string
	for peer := range strings.SplitSeq(name, ",") {
		c.check(peer)
		addrs = append(addrs, local.UnixPrefix+dir+peer)
	}
	addr := strings.Join(addrs, ",")
	cfg := client.Config{Addr: addr}
	for _, f := range configure {
		f(&cfg)
	}
	if cfg.Addr != addr || cfg.TLS != (conch.TLS{}) {
		c.t.Fatalf("conchtest: client of %s: the network is in memory, so leave Addr and TLS alone", name)
	}
	conns := new(connSet)
	dial := func(ctx context.Context, _, path string) (net.Conn, error) {
		peer := strings.TrimPrefix(path, dir)
		p := c.process(peer)
		conn, err := c.world.DialService(ctx, peer)
		if err != nil {
			return nil, err
		}
		if !conns.add(conn) || !p.conns.add(conn) {
			return nil, errors.Join(errors.New("connection refused"), conn.Close())
		}
		return c.world.Delayed(peer, conn), nil
	}
	remote, err := client.New(env.On(cfg, env.Client{Clock: c.world.Now, Dial: dial}))
	if err != nil {
		c.t.Fatalf("conchtest: %v", err)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.clients[remote] = conns
	return remote
}

// CutClient separates a client from all peers until HealClient. If that takes too long,
// the client loses its holds, and after Config.TTL its session.
func (c *Cluster) CutClient(remote *client.Client) {
	c.t.Helper()
	c.connsOf(remote).cut()
}

// HealClient lets a client reach its peer again.
func (c *Cluster) HealClient(remote *client.Client) {
	c.t.Helper()
	c.connsOf(remote).heal()
}

func (c *Cluster) connsOf(remote *client.Client) *connSet {
	c.t.Helper()
	c.mu.Lock()
	defer c.mu.Unlock()
	conns := c.clients[remote]
	if conns == nil {
		c.t.Fatalf("conchtest: the client is not one of this cluster; get one from Cluster.Client")
	}
	return conns
}

// connSet holds connections that break together: those of one client, or those to one
// process.
type connSet struct {
	mu    sync.Mutex
	conns []net.Conn
	isCut bool
}

// add adds a connection. It reports false if the set is cut.
func (s *connSet) add(conn net.Conn) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.isCut {
		s.conns = append(s.conns, conn)
	}
	return !s.isCut
}

// cut closes all connections, and refuses new ones until heal.
func (s *connSet) cut() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, conn := range s.conns {
		_ = conn.Close() // Closing a pipe cannot fail.
	}
	s.conns, s.isCut = nil, true
}

func (s *connSet) heal() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.isCut = false
}

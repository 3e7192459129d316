package virtual

import (
	"context"
	"net"
	"time"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/peer/board"
	"github.com/conchlock/conch/internal/peer/records"
)

// Peers ask each other for views and records with the real calls of package transport, over pipes.

// serveCalls opens the port at which the peer answers calls until Close.
func (e *endpoint) serveCalls(ttl time.Duration) {
	port := NewListener()
	e.stopCalls = e.views.Serve(port, ttl)
	e.world.mu.Lock()
	defer e.world.mu.Unlock()
	e.world.callPorts[e.self] = port
}

func (e *endpoint) Views(self board.Local) board.Carrier {
	e.views.Answer(self)
	return e.views
}

func (e *endpoint) Records(self records.Store) func(algo.PeerName) records.Store {
	return e.views.Records(self)
}

// dial connects to the port at which another peer answers calls.
func (e *endpoint) dial(ctx context.Context, peer algo.PeerName) (net.Conn, error) {
	w, r := e.world, e.to(peer)
	w.mu.Lock()
	port := w.across(r)
	w.mu.Unlock()
	if port == nil {
		return nil, errRefused
	}
	conn, err := port.Dial(ctx)
	if err != nil {
		return nil, err
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.across(r) != port { // The route was cut meanwhile.
		_ = conn.Close()
		return nil, errReset
	}
	c := &callConn{conn, r, w}
	w.callConns[c] = true
	return c, nil
}

// callConn is the caller's end of a connection from dial.
type callConn struct {
	net.Conn
	route route
	world *World
}

func (c *callConn) Close() error {
	c.world.mu.Lock()
	defer c.world.mu.Unlock()
	delete(c.world.callConns, c)
	return c.Conn.Close()
}

// breakCalls closes the connections that have lost their route. The caller holds w.mu.
func (w *World) breakCalls() {
	for c := range w.callConns {
		if w.across(c.route) == nil {
			_ = c.Conn.Close()
		}
	}
}

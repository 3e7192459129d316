package virtual

import (
	"bytes"
	"context"
	"net"
	"time"
)

// This file has the network between clients and peers.

// ServicePort returns a new listener for the clients of a peer. It replaces that of the peer's
// previous run.
func (w *World) ServicePort(peer string) *Listener {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.services[peer] = NewListener()
	return w.services[peer]
}

// DialService connects to the latest ServicePort of a peer. The connection has no delay.
func (w *World) DialService(ctx context.Context, peer string) (net.Conn, error) {
	w.mu.Lock()
	l := w.services[peer]
	w.mu.Unlock()
	if l == nil {
		return nil, errRefused
	}
	return l.Dial(ctx)
}

// SetBacklog sets how long AwaitNetwork takes at a peer.
func (w *World) SetBacklog(peer string, d time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.backlogs[peer] = d
}

// AwaitNetwork takes as long as a call waits at a peer before it is read. A peer measures its load
// by that time.
func (w *World) AwaitNetwork(peer string) {
	w.mu.Lock()
	d := w.backlogs[peer]
	w.mu.Unlock()
	time.Sleep(d)
}

// DelayClients slows down the connections that clients make from now on. The function delay is
// called for each write in either direction, from many goroutines at once.
func (w *World) DelayClients(delay func(peer string) time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.clientDelay = delay
}

// Delayed returns the client's end of a connection to a peer, with the delays of DelayClients. As
// over TCP, data arrives in order, and the end of the connection arrives after it.
func (w *World) Delayed(peer string, far net.Conn) net.Conn {
	w.mu.Lock()
	delay := w.clientDelay
	w.mu.Unlock()
	if delay == nil {
		return far
	}
	client, near := net.Pipe()
	a, b := newRelayEnd(near), newRelayEnd(far)
	for from, to := range map[*relayEnd]*relayEnd{a: b, b: a} {
		go from.read(func() time.Duration { return delay(peer) })
		go to.write(from.received)
	}
	return client
}

// relayEnd is one of the two connections between which Delayed copies.
type relayEnd struct {
	conn     net.Conn
	received chan segment  // closed after the last one
	closed   chan struct{} // closed once conn has ended
}

// segment is data on its way.
type segment struct {
	data []byte
	due  time.Time
}

// window is how many segments may be on their way before the sender has to wait.
const window = 256

func newRelayEnd(conn net.Conn) *relayEnd {
	return &relayEnd{conn, make(chan segment, window), make(chan struct{})}
}

// read queues what arrives, until the connection ends.
func (e *relayEnd) read(delay func() time.Duration) {
	defer close(e.received)
	defer close(e.closed)
	for buffer := make([]byte, 4096); ; {
		n, err := e.conn.Read(buffer)
		if err != nil {
			return
		}
		e.received <- segment{bytes.Clone(buffer[:n]), time.Now().Add(delay())}
	}
}

// write delivers each segment when it is due, and then closes the connection. It discards the
// segments for a connection that has ended.
func (e *relayEnd) write(segments <-chan segment) {
	defer e.conn.Close()
	for s := range segments {
		if wait := time.Until(s.due); wait > 0 {
			select {
			case <-time.After(wait):
			case <-e.closed:
			}
		}
		_, _ = e.conn.Write(s.data) // The reader of this end notices a failure.
	}
}

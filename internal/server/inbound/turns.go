package inbound

import (
	"crypto/tls"
	"io"
	"net"
)

// A handshake costs a peer as much as dozens of keep-alives, and Go's scheduler has no priorities.
// If a thousand began at once, renewals would wait behind all of them, and none would end before
// its client gave up. So handshakes begin in the order of their arrival, a batch at a time. Between
// two batches the peer serves whatever has arrived on other connections, which includes the rest of
// the handshakes that have begun.

// handshakeBatch is how many handshakes begin in a row.
const handshakeBatch = 32

// inTurn makes the handshake of a connection. It waits for its turn when the client's first
// message has arrived, which is before any costly step. Socket is the connection as it was accepted.
func (s *secured) inTurn(conn, socket net.Conn) (*tls.Conn, error) {
	config := s.config.Clone()
	config.GetConfigForClient = func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		if !s.awaitTurn(socket) {
			return nil, io.EOF
		}
		return s.config.GetConfigForClient(hello)
	}
	secure := s.door.Certs.Accept(conn, config)
	return secure, secure.Handshake()
}

// awaitTurn returns false if the client has hung up meanwhile, or the listener is closed.
func (s *secured) awaitTurn(socket net.Conn) bool {
	select {
	case s.turn <- struct{}{}:
	case <-s.open.Done():
		return false
	}
	defer func() { <-s.turn }()
	if s.inBatch == handshakeBatch {
		s.awaitOthers()
		s.inBatch = 0
	}
	if hungUp(socket) {
		return false
	}
	s.inBatch++
	return true
}

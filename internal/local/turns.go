package local

import (
	"crypto/tls"
	"io"
	"net"
	"sync"
	"time"
)

// A handshake costs a peer as much as dozens of keep-alives, and Go's scheduler has no priorities.
// If a thousand began at once, renewals would wait behind all of them, and none would end before
// its program gave up. So handshakes take turns, in the order of their arrival.

const (
	turns = 32 // So many handshakes are served at a time.
	// turnTime ends the turn of a program that is far away or slow. Its handshake goes on.
	turnTime = 20 * time.Millisecond
)

// inTurn makes the handshake of a connection. It waits for its turn when the program's first
// message has arrived, which is before any costly step. Socket is the connection as it was accepted.
func (s *secured) inTurn(conn, socket net.Conn) (*tls.Conn, error) {
	end := func() {}
	defer func() { end() }()
	config := s.config.Clone()
	config.GetConfigForClient = func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		select {
		case s.turns <- struct{}{}:
		case <-s.open.Done():
			return nil, io.EOF
		}
		end = sync.OnceFunc(func() { <-s.turns })
		if hungUp(socket) {
			return nil, io.EOF
		}
		time.AfterFunc(turnTime, end)
		return s.config.GetConfigForClient(hello)
	}
	secure := s.door.Certs.Accept(conn, config)
	return secure, secure.Handshake()
}

package transport

import (
	"crypto/tls"
	"crypto/x509"
	"io"
	"net"

	"google.golang.org/grpc/credentials"
)

// Pins decides who may connect in a cluster that pins keys.
type Pins interface {
	// Accept makes the server's handshake, and returns the connection if it comes from a member that
	// wants gRPC. It refuses or serves any other caller by itself, and then returns nil.
	Accept(conn net.Conn) *tls.Conn
	// Check returns an error unless the configuration in force lists the certificate's key.
	Check(leaf *x509.Certificate) error
}

// pinnedDoor is the server's half of credentials.TransportCredentials for such a cluster.
type pinnedDoor struct {
	credentials.TransportCredentials
	t *Transport
}

// ServerHandshake implements credentials.TransportCredentials.
func (d pinnedDoor) ServerHandshake(socket net.Conn) (net.Conn, credentials.AuthInfo, error) {
	secure := d.t.pins.Accept(socket)
	if secure == nil || d.t.pin(socket, secure) != nil {
		return nil, nil, io.EOF // gRPC closes the connection, and logs nothing.
	}
	return secure, newCertified(secure, d.t.certs), nil
}

// pin notes on whose key a connection rests, for closeUnpinned. It fails if that key was deleted
// during the handshake.
func (t *Transport) pin(socket net.Conn, secure *tls.Conn) error {
	if t.pins == nil {
		return nil
	}
	leaf := secure.ConnectionState().PeerCertificates[0]
	socket.(*conn).leaf.Store(leaf)
	return t.pins.Check(leaf)
}

// closeUnpinned closes the connections, in both directions, whose keys have been deleted.
func (t *Transport) closeUnpinned() {
	t.listener.mu.Lock()
	defer t.listener.mu.Unlock()
	for c := range t.listener.conns {
		if leaf := c.leaf.Load(); leaf != nil && t.pins.Check(leaf) != nil {
			_ = c.Conn.Close()
		}
	}
}

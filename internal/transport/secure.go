package transport

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"sync/atomic"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/certs"
	"github.com/conchlock/conch/internal/quick"
	"github.com/conchlock/conch/internal/transport/call"
	"github.com/conchlock/conch/internal/transport/link"
	"github.com/conchlock/conch/internal/transport/wire"
)

const (
	protocol = "h2" // of gRPC, as TLS names it

	// handshakeRecord is the first byte that a client of TLS sends.
	handshakeRecord = 22

	// lastWords bounds how long a connection that was refused stays, so that the other side
	// can read why, and lastBytes what it may still say.
	lastWords = 2 * time.Second
	lastBytes = 64 << 10
)

// door lets in who proves by a certificate that it is a peer, if there are certificates, and
// carries the links of those who come for nothing else. It is the server's half of
// credentials.TransportCredentials.
type door struct {
	credentials.TransportCredentials // the client's half, which nobody uses
	links                            *link.Transport
	certs                            *certs.Source // nil: connections are not encrypted
	logger                           *slog.Logger
	refused                          atomic.Pointer[string] // what was last logged, to log it once
}

func newDoor(links *link.Transport, source *certs.Source, logger *slog.Logger) *door {
	if logger == nil {
		logger = slog.New(slog.DiscardHandler)
	}
	return &door{TransportCredentials: insecure.NewCredentials(), links: links, certs: source, logger: logger}
}

// ServerHandshake implements credentials.TransportCredentials. gRPC has set a deadline, and waits
// for its return when the server stops.
func (d *door) ServerHandshake(conn net.Conn) (net.Conn, credentials.AuthInfo, error) {
	conn, info, err := d.prove(conn)
	if err != nil {
		return nil, nil, err
	}
	c, method, other, err := call.Accept(conn, maxFrame)
	switch {
	case err != nil:
		return nil, nil, io.EOF // gRPC closes it, and logs nothing
	case c == nil:
		return other, info, nil
	}
	conn.SetDeadline(time.Time{})
	if method != wire.Peers_Link_FullMethodName {
		c.Finish(status.Errorf(codes.Unimplemented, "a connection for one call is for %s", wire.Peers_Link_FullMethodName))
	} else {
		c.Finish(serve(d.links, c, info))
	}
	return nil, nil, credentials.ErrConnDispatched
}

// prove makes sure of who is at the other end.
func (d *door) prove(conn net.Conn) (net.Conn, credentials.AuthInfo, error) {
	if d.certs == nil {
		return d.TransportCredentials.ServerHandshake(conn)
	}
	first := make([]byte, 1)
	if _, err := io.ReadFull(conn, first); err != nil {
		return nil, nil, io.EOF // who says nothing is no news
	}
	conn = call.Replay(conn, first)
	if first[0] != handshakeRecord {
		if d.certs.Optional() {
			return d.TransportCredentials.ServerHandshake(conn)
		}
		return nil, nil, d.refuse(conn, errNeedsTLS, sayNeedsTLS)
	}
	secure := tls.Server(conn, d.certs.Server([]string{protocol}, certs.Peer))
	if err := secure.Handshake(); err != nil {
		return nil, nil, d.refuse(conn, d.certs.Explain(err), nil)
	}
	return secure, credentials.TLSInfo{
		State:          secure.ConnectionState(),
		CommonAuthInfo: credentials.CommonAuthInfo{SecurityLevel: credentials.PrivacyAndIntegrity},
	}, nil
}

var (
	errNeedsTLS = errors.New("it does not use TLS, and this peer insists on it")
	sayNeedsTLS = status.Error(codes.Unauthenticated, "it insists on TLS: give this side a certificate, too")
)

// refuse logs why a connection is refused, once when that happens again and again, and leaves
// the other side the time to read what was said to it: the error say, if there is one, by gRPC.
func (d *door) refuse(conn net.Conn, why, say error) error {
	text := why.Error()
	if last := d.refused.Swap(&text); last == nil || *last != text {
		host, _, _ := net.SplitHostPort(conn.RemoteAddr().String())
		d.logger.Warn("refused a connection", "from", host, "reason", text)
	}
	conn.SetDeadline(time.Now().Add(lastWords))
	if say != nil {
		call.Refuse(conn, say)
	} else {
		io.CopyN(io.Discard, conn, lastBytes)
	}
	return why
}

// caller is what is known of who calls.
func caller(ctx context.Context) credentials.AuthInfo {
	if p, ok := peer.FromContext(ctx); ok {
		return p.AuthInfo
	}
	return nil
}

// proven returns an error if the caller of a stream has proven to be somebody else than it
// says. Without TLS nothing is proven.
func proven(caller credentials.AuthInfo, name algo.PeerName) error {
	info, secure := caller.(credentials.TLSInfo)
	if !secure {
		return nil
	}
	id, err := certs.Proven(&info.State)
	if err == nil && id != (certs.Identity{Kind: certs.Peer, Name: string(name)}) {
		err = fmt.Errorf("it says that it is %.63q, and its certificate is for %s", string(name), id)
	}
	if err != nil {
		return &link.Refusal{Cause: link.CauseName, Text: err.Error()}
	}
	return nil
}

// secured is a connection whose first failure is remembered: a client learns only by its first
// read that its certificate was refused, and gRPC makes text of that.
type secured struct {
	*tls.Conn
	edition string // of the certificates of this side, at the latest
	failure atomic.Pointer[error]
}

func (c *secured) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if err != nil {
		c.failure.CompareAndSwap(nil, &err)
	}
	return n, err
}

// reach connects to an address.
func (t *Transport) reach(ctx context.Context, addr string, turn int) (net.Conn, error) {
	conn, err := t.dialer.reach(ctx, addr, turn)
	return quick.Conn(conn, t.listener.dedicated), err
}

// connect connects to a peer, which proves to be that one.
func (t *Transport) connect(ctx context.Context, to algo.PeerName, addr string, turn int) (net.Conn, error) {
	tcp, err := t.reach(ctx, addr, turn)
	if err != nil || t.certs == nil {
		return tcp, err
	}
	edition, err := t.certs.Edition()
	if err != nil {
		tcp.Close()
		return nil, err
	}
	secure := tls.Client(tcp, t.certs.Client(string(to), protocol))
	if err = secure.HandshakeContext(ctx); err == nil {
		return &secured{Conn: secure, edition: edition}, nil
	}
	tcp.Close()
	var other *certs.OtherError
	switch err = t.certs.Explain(err); {
	case errors.Is(err, certs.ErrPlain) && t.certs.Optional():
		return t.reach(ctx, addr, turn)
	case errors.Is(err, certs.ErrPlain):
		err = fmt.Errorf("%w: give it a certificate, too", err)
	case errors.As(err, &other):
		err = fmt.Errorf("%w: correct the address in the peers list of %s", err, t.self)
	}
	return nil, err
}

// refusal says why a connection that was made has failed, if it was for the certificate.
func (t *Transport) refusal(conn net.Conn) error {
	if c, ok := conn.(*secured); ok {
		if failure := c.failure.Load(); failure != nil && *failure != io.EOF {
			return t.certs.Explain(*failure)
		}
	}
	return nil
}

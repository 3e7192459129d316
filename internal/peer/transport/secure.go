package transport

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"log/slog"
	"net"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"
	"google.golang.org/grpc/tap"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/access/certs"
	"github.com/conchlock/conch/internal/peer/transport/link"
)

const (
	protocol = "h2" // of gRPC, as TLS names it

	// lastWords bounds how long a connection that was refused stays, so that the other side
	// can read why, and lastBytes what it may still say.
	lastWords = 2 * time.Second
	lastBytes = 64 << 10
)

// door checks the certificates of those who connect. It is the server's half of
// credentials.TransportCredentials.
type door struct {
	credentials.TransportCredentials // for connections without TLS
	certs                            *certs.Source
	logger                           *slog.Logger
	refused                          atomic.Pointer[string] // what was last logged, to log it once
}

// secure returns the options that decide whom the server serves: the members with pinned keys, the
// peers with a certificate, or anybody.
func (t *Transport) secure(logger *slog.Logger) []grpc.ServerOption {
	plain := insecure.NewCredentials()
	switch {
	case t.pins != nil:
		return []grpc.ServerOption{grpc.Creds(arrivals{pinnedDoor{plain, t}})}
	case t.certs == nil:
		return []grpc.ServerOption{grpc.Creds(arrivals{plain})}
	}

	if logger == nil {
		logger = slog.New(slog.DiscardHandler)
	}
	d := &door{TransportCredentials: plain, certs: t.certs, logger: logger}
	return []grpc.ServerOption{grpc.Creds(arrivals{d}), grpc.InTapHandle(d.admit)}
}

// ServerHandshake implements credentials.TransportCredentials. gRPC has set a deadline, and waits
// for its return when the server stops. A connection that lacks TLS stays open for a moment, so that
// admit can tell the client what is wrong.
func (d *door) ServerHandshake(conn net.Conn) (net.Conn, credentials.AuthInfo, error) {
	conn, isTLS, err := certs.Sniff(conn)
	if err != nil {
		return nil, nil, io.EOF // gRPC closes the connection, and logs nothing.
	}
	if !isTLS {
		if !d.certs.Optional() {
			d.log(conn, "it does not use TLS, and this peer insists on it")
			time.AfterFunc(lastWords, func() { _ = conn.Close() })
		}
		return d.TransportCredentials.ServerHandshake(conn)
	}
	secure := tls.Server(conn, d.certs.Server([]string{protocol}, certs.Peer))
	if err := d.certs.Explain(secure.Handshake()); err != nil {
		d.log(conn, err.Error())
		_ = conn.SetDeadline(time.Now().Add(lastWords))
		_, _ = io.CopyN(io.Discard, conn, lastBytes)
		return nil, nil, err
	}
	return secure, newCertified(secure, d.certs), nil
}

func newCertified(conn *tls.Conn, by *certs.Source) certified {
	return certified{credentials.TLSInfo{
		State:          conn.ConnectionState(),
		CommonAuthInfo: credentials.CommonAuthInfo{SecurityLevel: credentials.PrivacyAndIntegrity},
	}, by}
}

// certified is a caller with a certificate, and the source that reads its name.
type certified struct {
	credentials.TLSInfo
	by *certs.Source
}

// admit refuses every call that lacks TLS, before gRPC reads its request or looks for a handler.
func (d *door) admit(ctx context.Context, _ *tap.Info) (context.Context, error) {
	if _, isTLS := caller(ctx).(certified); isTLS || d.certs.Optional() {
		return ctx, nil
	}
	return ctx, status.Error(codes.Unauthenticated, "it insists on TLS: give this side a certificate, too")
}

// log says why a connection is refused, unless the last one was refused for the same reason.
func (d *door) log(conn net.Conn, why string) {
	if last := d.refused.Swap(&why); last == nil || *last != why {
		host, _, _ := net.SplitHostPort(conn.RemoteAddr().String())
		d.logger.Warn("refused a connection", "from", host, "reason", why)
	}
}

// caller is what is known of who calls.
func caller(ctx context.Context) credentials.AuthInfo { return arrivalOf(ctx).AuthInfo }

// proven returns an error if the caller of a stream has proven to be somebody else than it
// says. Without TLS nothing is proven.
func proven(caller credentials.AuthInfo, name algo.PeerName) error {
	info, secure := caller.(certified)
	if !secure {
		return nil
	}
	id, err := info.by.Proven(&info.State)
	if err == nil && id != (certs.Identity{Kind: certs.Peer, Name: string(name)}) {
		err = fmt.Errorf("it says that it is %.63q, and its certificate is for %s", string(name), id)
	}
	if err != nil {
		return &link.Refusal{Cause: link.CauseName, Text: err.Error()}
	}
	return nil
}

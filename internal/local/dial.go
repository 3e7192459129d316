package local

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"connectrpc.com/connect/v2"

	"github.com/conchlock/conch/discovery"
	"github.com/conchlock/conch/internal/certs"
)

// Wire is the way to a peer: a connect.Transport. It connects when it is used. The
// unary calls of Locks go the short way if the peer knows it, all others over HTTP/2.
type Wire struct {
	addr    string
	certs   *certs.Source         // nil: without TLS
	refused atomic.Pointer[error] // why the last connection was of no use; nil if it was
	direct  *direct
	route   atomic.Pointer[route]
	probed  time.Time // when negotiate last probed in vain; only one call negotiates at a time
	dial    func(ctx context.Context, protocol string) (net.Conn, error)
	http    *http.Transport
}

// Dial returns the way to the peer that serves at an address, unix:PATH or HOST:PORT. With
// certificates, both sides prove who they are at HOST:PORT; at a socket the kernel does that.
func Dial(addr string, source *certs.Source) (*Wire, error) {
	return DialWith(new(net.Dialer).DialContext, addr, source)
}

// DialWith is like Dial, but makes its connections with open.
func DialWith(open func(ctx context.Context, network, addr string) (net.Conn, error), addr string, source *certs.Source) (*Wire, error) {
	network, target := "tcp", addr
	if path, ok := strings.CutPrefix(addr, UnixPrefix); ok {
		network, target, source = "unix", path, nil
		if path == "" {
			return nil, fmt.Errorf("address %q: write unix:PATH, the path of a peer's socket", addr)
		}
	} else if err := discovery.CheckAddr(addr); err != nil {
		return nil, fmt.Errorf("%w, or unix:PATH", err)
	}
	w := &Wire{addr: addr, certs: source}
	w.dial = func(ctx context.Context, protocol string) (net.Conn, error) {
		conn, err := open(ctx, network, target)
		switch {
		case err != nil:
			return nil, unsent{err}
		case source == nil && network == "tcp" && protocol == "h2":
			return &first{Conn: conn, wire: w}, nil
		case source == nil:
			return conn, nil
		}
		secure := tls.Client(conn, source.ClientAt(addr, "", protocol))
		if err := secure.HandshakeContext(ctx); err != nil {
			conn.Close()
			return nil, source.Explain(err)
		}
		return &first{Conn: secure, wire: w}, nil
	}
	w.direct, w.http = &direct{negotiate: w.negotiate}, &http.Transport{
		// Connections are encrypted here, so to net/http they are plain ones.
		DialContext:        func(ctx context.Context, _, _ string) (net.Conn, error) { return w.dial(ctx, "h2") },
		Protocols:          new(http.Protocols),
		DisableCompression: true,
	}
	w.http.Protocols.SetUnencryptedHTTP2(true)
	if network == "unix" {
		w.setHost("localhost", false)
	} else {
		w.setHost(addr, source == nil && !isLoopback(addr))
	}
	return w, nil
}

// first is a connection of which the first answer matters: only by it the peer says that this
// side's certificate was refused, or that it insists on one. What carries calls makes other
// errors of that.
type first struct {
	net.Conn
	wire  *Wire
	heard bool
}

func (c *first) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if c.heard {
		return n, err
	}
	switch {
	case bytes.HasPrefix(b[:n], []byte(needsTLS[:len("HTTP/1.1 426")])):
		n, err = 0, errNeedsTLS
	case err != nil && err != io.EOF && c.wire.certs != nil:
		err = c.wire.certs.Explain(err)
	}
	c.heard = err == nil
	c.wire.refused.Store(&err)
	return n, err
}

// Addr returns the address.
func (w *Wire) Addr() string { return w.addr }

// Close closes what is connected and not in use, and ends the calls of Locks.
func (w *Wire) Close() {
	w.direct.close()
	w.http.CloseIdleConnections()
}

// NewClientStream implements connect.Transport.
func (w *Wire) NewClientStream(ctx context.Context, spec connect.Spec) (connect.ClientStream, error) {
	if w.direct.takes(spec) {
		client, err := w.direct.connected(ctx)
		if err != nil {
			return nil, asError(unsent{err})
		}
		if client != nil {
			return &unary{ctx: ctx, client: client, procedure: spec.Procedure}, nil
		}
	}
	return w.standard(ctx).NewClientStream(ctx, spec)
}

// unsent is why there is no connection for a call.
type unsent struct{ error }

func (u unsent) Unwrap() error { return u.error }

// Unsent says that a call failed before anything of it was sent. If it is false, that is
// not known.
func Unsent(err error) bool { return errors.As(err, new(unsent)) }

// ErrNoPeer says that no peer answers. Whether the operation happened is said by its
// error.
var ErrNoPeer = errors.New("no peer answers")

// ErrDenied says that the rules of the peer do not allow an operation.
var ErrDenied = errors.New("the rules of the peer do not allow it")

// answered is one of these errors in the words of a peer.
type answered struct {
	error
	is error
}

func (a answered) Is(target error) bool { return target == a.is }

// UnknownCall is how the answer of a peer begins that does not know a call.
const UnknownCall = "this peer does not know the call "

// Answer returns the code and the words with which the peer has refused a call. The code is 0
// if the error is not an answer of the peer.
func Answer(err error) (code connect.Code, text string) {
	if answer, ok := errors.AsType[*connect.Error](err); ok && answer.IsRemote() {
		return cmp.Or(answer.Code(), connect.CodeUnknown), answer.Message()
	}
	return 0, ""
}

// Explain says what is to be done about a call that failed.
func (w *Wire) Explain(err error) error {
	switch code, text := Answer(err); {
	case err == nil:
		return nil
	case errors.Is(err, os.ErrNotExist) || errors.Is(err, syscall.ECONNREFUSED):
		var other string
		if usual := DefaultSocket(); w.addr == UnixPrefix+usual && os.Getenv(addrEnv) == "" {
			other = elsewhere(usual)
		}
		return fmt.Errorf("%w at %s: start one with conch peer, or give the socket of a running one, which is unix:DIR/%s for a peer with --dir DIR (--addr, $%s)%s", ErrNoPeer, w.addr, SocketName, addrEnv, other)
	case errors.Is(err, os.ErrPermission):
		return fmt.Errorf("%w to this user: %s belongs to another user", ErrNoPeer, w.addr)
	case code == connect.CodeUnavailable:
		return answered{fmt.Errorf("the peer at %s: %s", w.addr, text), ErrNoPeer} // it is about to end
	case code == connect.CodePermissionDenied:
		return answered{fmt.Errorf("the peer at %s: %s", w.addr, text), ErrDenied}
	case strings.HasPrefix(text, UnknownCall):
		return fmt.Errorf("the peer at %s runs an earlier version of Conch, which cannot do that: start it again with the present one", w.addr)
	case code != 0:
		return fmt.Errorf("the peer at %s: %s", w.addr, text)
	case errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded):
	case errors.As(err, new(*connect.Error)) || err == io.EOF: // whatever is there, it is no peer, or not any more
		if why := w.refused.Load(); why != nil && *why != nil && *why != io.EOF {
			err = *why
		}
		return fmt.Errorf("%w at %s: %w", ErrNoPeer, w.addr, err)
	}
	return err
}

package join

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"log/slog"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/conchlock/conch/internal/access/certs"
	"github.com/conchlock/conch/internal/sys/accept"
	"github.com/conchlock/conch/internal/sys/backoff"
)

const (
	// quietTime is how long a founder listens for the peers of an earlier cluster.
	quietTime = 5 * time.Second
	// KnownQuiet is for how long those peers have been stopped if none has called in quietTime. A peer
	// dials a member that is down at least every two seconds.
	KnownQuiet = quietTime - 2*time.Second
)

// vacancy listens on the peers' port of a machine that is no member yet. It tells callers so, and
// notices if peers try to link with an earlier member at this address.
type vacancy struct {
	listener net.Listener
	cert     *tls.Certificate
	opened   time.Time
	gate     gate
	call     atomic.Pointer[call]    // the latest one
	backing  atomic.Pointer[backing] // never nil
	stop     context.CancelFunc
	work     sync.WaitGroup
}

// call is an attempt of a peer to make a link.
type call struct {
	from string
	at   time.Time
}

func (h Host) openVacancy(listen string, cert *tls.Certificate, b backing, logger *slog.Logger) (*vacancy, error) {
	listener, err := h.Bind(listen)
	if err != nil {
		if op, ok := errors.AsType[*net.OpError](err); ok {
			err = op.Err
		}
		return nil, refuse("Listen", "cannot listen on %s: %v", listen, err)
	}
	ctx, stop := context.WithCancel(context.Background())
	v := &vacancy{listener: accept.Retry(listener, logger), cert: cert, opened: time.Now(), stop: stop}
	v.backing.Store(&b)
	v.work.Go(func() {
		for {
			conn, err := v.listener.Accept()
			if err != nil {
				return
			}
			v.work.Go(func() { v.answer(ctx, conn) })
		}
	})
	return v, nil
}

func (v *vacancy) close() {
	v.stop()
	_ = v.listener.Close()
	v.work.Wait()
}

// port returns the port that it listens on.
func (v *vacancy) port() string {
	_, port, _ := net.SplitHostPort(v.listener.Addr().String())
	return port
}

func (v *vacancy) answer(ctx context.Context, socket net.Conn) {
	defer socket.Close()
	defer context.AfterFunc(ctx, func() { _ = socket.Close() })()
	s := v.gate.enter(socket)
	if s == nil {
		return
	}
	defer s.leave()
	from, _, _ := net.SplitHostPort(socket.RemoteAddr().String())
	plain, isTLS, err := certs.Sniff(s)
	if err != nil {
		return
	}
	if !isTLS {
		const preface = "PRI * HTTP/2.0" // of a peer without TLS
		if start, _ := io.ReadAll(io.LimitReader(plain, int64(len(preface)))); string(start) == preface {
			v.call.Store(&call{from, time.Now()})
		}
		return
	}
	conn := tls.Server(plain, &tls.Config{GetConfigForClient: func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		if slices.Equal(hello.SupportedProtos, []string{linkProtocol}) {
			v.call.Store(&call{from, time.Now()})
			// The handshake fails for want of a common protocol. The peer can explain that alert,
			// whereas an error from this function would reach it as "internal error".
			return serverConfig(v.cert), nil
		}
		if !slices.Contains(hello.SupportedProtos, exchangeProtocol) {
			return nil, errors.New("this machine is no member")
		}
		return serverConfig(v.cert), nil
	}})
	if conn.Handshake() == nil {
		serve(conn, func(*x509.Certificate, request) reply { return reply{Empty: true, Backing: v.backing.Load()} })
	}
}

// awaitQuiet waits until the port has been open for quietTime. It fails if a peer has called within
// the last quietTime.
func (v *vacancy) awaitQuiet(ctx context.Context) error {
	for {
		if c := v.call.Load(); c != nil && time.Since(c.at) < quietTime {
			return refuse("Listen", "a peer at %s is calling this address, so this machine belongs to a cluster that still runs, and a second cluster would hand out the same locks. "+
				"Join that cluster again with conch join or, to start over, stop all its peers first", c.from)
		}
		if time.Since(v.opened) >= quietTime {
			return nil
		}
		if !backoff.Sleep(ctx, quietTime/50) {
			return context.Cause(ctx)
		}
	}
}

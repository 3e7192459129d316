package inbound

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"sync"
	"time"

	"github.com/conchlock/conch/internal/access/certs"
	"github.com/conchlock/conch/internal/rpc/local"
	"github.com/conchlock/conch/internal/sys/accept"
	"github.com/conchlock/conch/internal/sys/neterr"
)

const (
	// handshakeTime is how long a client may take to prove who it is.
	handshakeTime = 10 * time.Second
	// maxHandshakes bounds the connections that have not done so yet. Others wait to be accepted.
	maxHandshakes = 1 << 10
	// While others wait, hosts without a certificate lose their connections at this interval, if they
	// have more than a batch.
	evictEvery = 250 * time.Millisecond
	// maxProven bounds the hosts that are remembered to have a certificate.
	maxProven = 4096

	// At most maxWarnings refusals are logged in each warnPause.
	maxWarnings = 20

	// lastWords bounds how long a client that was refused has to read why, and lastBytes what
	// it may still say.
	lastWords = 2 * time.Second
	lastBytes = 64 << 10
)

// protocols are those of HTTP, as TLS names them.
var protocols = []string{"h2", "http/1.1"}

// Door says whom a listener lets in.
type Door struct {
	Certs  *certs.Source
	Plain  bool         // also connections without TLS
	Anyone bool         // also clients that show no certificate
	Logger *slog.Logger // is told whom it refuses, and must not block

	// Listed is set if the cluster pins keys. A connection is closed when the context for its
	// certificate ends.
	Listed func(*x509.Certificate) context.Context
}

// secured is a listener whose connections have proven who they are: each is a *tls.Conn after
// its handshake, unless it is plain.
type secured struct {
	net.Listener
	door   Door
	config *tls.Config
	room   chan struct{}   // It has an element for each connection in begun.
	open   context.Context // It ends with Close.
	shut   context.CancelFunc
	ready  chan net.Conn
	ended  chan struct{} // closed when no more is accepted
	err    error         // why
	work   sync.WaitGroup
	waited time.Duration // for room, since the last eviction; only accept uses it

	turn        chan struct{} // It is a mutex for inBatch that serves in the order of arrival.
	inBatch     int           // So many handshakes have begun since awaitOthers.
	awaitOthers func()        // It is AwaitPoller.

	mu       sync.Mutex
	begun    map[net.Conn]struct{} // nil after Close
	proven   map[string]bool       // hosts that have shown a valid certificate, by Origin
	said     string                // whom it has refused last, to say it once
	warnings int                   // refusals that were logged since warned
	warned   time.Time
}

// Secure has a listener accept only whom the door lets in.
func Secure(l net.Listener, door Door) net.Listener {
	s := &secured{Listener: accept.Retry(l, door.Logger), door: door, config: door.config(), ready: make(chan net.Conn), ended: make(chan struct{}), begun: make(map[net.Conn]struct{})}
	s.room, s.turn, s.awaitOthers = make(chan struct{}, maxHandshakes), make(chan struct{}, 1), AwaitPoller
	s.open, s.shut = context.WithCancel(context.Background())
	s.work.Go(s.accept)
	return s
}

// config returns the server's configuration.
func (d *Door) config() *tls.Config {
	config := d.Certs.Server(protocols, certs.Program, certs.Peer)
	if !d.Anyone {
		return config
	}
	strict := config.GetConfigForClient
	config.GetConfigForClient = func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		c, err := strict(hello)
		if err != nil {
			return nil, err
		}
		verify := c.VerifyConnection
		c.VerifyConnection = func(state tls.ConnectionState) error {
			if len(state.PeerCertificates) == 0 {
				return nil
			}
			return verify(state)
		}
		if c.ClientAuth == tls.RequireAndVerifyClientCert {
			c.ClientAuth = tls.VerifyClientCertIfGiven
		} else {
			c.ClientAuth = tls.RequestClientCert
		}
		return c, nil
	}
	return config
}

// accept hands connections over once they are through the door.
func (s *secured) accept() {
	for {
		conn, err := s.Listener.Accept()
		if err != nil {
			s.err = err
			close(s.ended)
			return
		}
		s.awaitRoom()
		s.mu.Lock()
		if s.begun != nil {
			s.begun[conn] = struct{}{}
			s.work.Go(func() { s.admit(conn) })
		} else {
			conn.Close()
		}
		s.mu.Unlock()
	}
}

// awaitRoom waits until another handshake may begin, or the listener is closed. The time until an
// eviction adds up over the calls, so that a stranger gains nothing by making room now and then.
func (s *secured) awaitRoom() {
	select {
	case s.room <- struct{}{}:
		return
	default:
	}
	for {
		began := time.Now()
		select {
		case s.room <- struct{}{}:
			s.waited += time.Since(began)
			return
		case <-s.open.Done():
			return
		case <-time.After(evictEvery - s.waited):
			s.waited = 0
			s.evictStrangers()
		}
	}
}

// evictStrangers keeps a host without a certificate from holding up all others. It spares a crowd of
// real clients on one host, which would only come again.
func (s *secured) evictStrangers() {
	s.mu.Lock()
	defer s.mu.Unlock()
	byHost := make(map[string][]net.Conn)
	for conn := range s.begun {
		host := Origin(conn)
		byHost[host] = append(byHost[host], conn)
	}
	for host, conns := range byHost {
		if len(conns) > handshakeBatch && !s.proven[host] {
			for _, conn := range conns {
				_ = conn.Close()
			}
		}
	}
}

// noteProven records that the host of a connection has shown a valid certificate.
func (s *secured) noteProven(conn net.Conn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.proven == nil || len(s.proven) >= maxProven {
		s.proven = make(map[string]bool)
	}
	s.proven[Origin(conn)] = true
}

// admit lets a connection in, or refuses it.
func (s *secured) admit(conn net.Conn) {
	conn.SetDeadline(time.Now().Add(handshakeTime))
	through, err := s.handshake(conn)
	defer func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		delete(s.begun, conn)
		<-s.room
	}()
	if err != nil {
		if !gaveUp(err) {
			s.refused(conn, err)
			conn.SetDeadline(time.Now().Add(lastWords))
			io.CopyN(io.Discard, conn, lastBytes)
		}
		conn.Close()
		return
	}
	conn.SetDeadline(time.Time{})
	select {
	case s.ready <- through:
	case <-s.ended:
		conn.Close()
	}
}

// gaveUp reports whether a handshake has failed because either side has hung up. That is no refusal:
// a program drops its other attempts when one has succeeded.
func gaveUp(err error) bool {
	return errors.Is(err, io.EOF) || neterr.Reset(err) || errors.Is(err, net.ErrClosed)
}

func (s *secured) handshake(socket net.Conn) (net.Conn, error) {
	conn, isTLS, err := certs.Sniff(socket)
	if err != nil {
		return nil, io.EOF
	}
	if isTLS {
		below := &local.Owned{Conn: conn, Disown: func() bool { return false }}
		secure, err := s.inTurn(below, socket)
		if chain := secure.ConnectionState().PeerCertificates; err == nil && len(chain) > 0 {
			s.noteProven(socket)
			if s.door.Listed != nil {
				below.Disown = context.AfterFunc(s.door.Listed(chain[0]), func() { _ = socket.Close() })
			}
		}
		return secure, s.door.Certs.Explain(err)
	}
	if s.door.Plain {
		return conn, nil
	}
	_, err = io.WriteString(conn, needsTLS)
	return nil, errors.Join(errPlain, err)
}

var errPlain = errors.New("it does not use TLS, and this address insists on it")

// needsTLS is the answer to a client of HTTP that does not use TLS.
const needsTLS = "HTTP/1.1 426 Upgrade Required\r\nUpgrade: TLS/1.3\r\nConnection: close, Upgrade\r\nContent-Type: text/plain\r\nContent-Length: 68\r\n\r\n" +
	"This address insists on TLS: use https, and a certificate of yours.\n"

// refused says who was refused, and why, once when that happens again and again.
func (s *secured) refused(conn net.Conn, why error) {
	host, _, _ := net.SplitHostPort(conn.RemoteAddr().String())
	if op, ok := errors.AsType[*net.OpError](why); ok && op.Addr != nil {
		why = op.Err // The port would make each refusal a new one.
	}
	text := fmt.Sprintf("a program at %s was not let in: %.1000v", host, why)
	s.mu.Lock()
	defer s.mu.Unlock()
	if time.Since(s.warned) >= warnPause {
		s.warned, s.warnings = time.Now(), 0
	}
	if text != s.said && s.begun != nil && s.warnings < maxWarnings {
		s.said = text
		s.warnings++
		s.door.Logger.Warn(text)
	}
}

// Accept implements net.Listener.
func (s *secured) Accept() (net.Conn, error) {
	select {
	case conn := <-s.ready:
		return conn, nil
	case <-s.ended:
		return nil, s.err
	}
}

// Close implements net.Listener.
func (s *secured) Close() error {
	err := s.Listener.Close()
	s.mu.Lock()
	for conn := range s.begun {
		conn.Close()
	}
	s.begun = nil
	s.mu.Unlock()
	s.shut()
	s.work.Wait()
	return err
}

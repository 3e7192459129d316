package join

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"net"
	"slices"
	"time"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/access/certs"
	"github.com/conchlock/conch/internal/peer/state"
	"github.com/conchlock/conch/internal/sys/neterr"
)

const (
	// warnEvery is the shortest time between two warnings of refused connections.
	warnEvery = 10 * time.Second
	// lastWords is how long a refused connection stays open, so that the caller can read the alert.
	lastWords = time.Second
)

// Accept implements transport.Pins.
func (m *Member) Accept(socket net.Conn) *tls.Conn {
	s := m.gate.enter(socket)
	if s == nil {
		return nil
	}
	defer s.leave()
	isExchange := false
	conn := tls.Server(s, &tls.Config{GetConfigForClient: func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		if isExchange = slices.Contains(hello.SupportedProtos, exchangeProtocol); !isExchange {
			return m.source.Server([]string{linkProtocol}, certs.Peer).GetConfigForClient(hello)
		}
		cert, err := m.certificate()
		if err != nil {
			return nil, err
		}
		return serverConfig(cert), nil
	}})
	switch err := conn.Handshake(); {
	case err == io.EOF: // A probe has only opened the port.
	case errors.Is(err, net.ErrClosed) || neterr.Reset(err): // One side is restarting.
	case refusedByCaller(err) && m.sharesAddress(): // It looks for the member that had this address before.
	case err != nil:
		m.warn(socket, m.source.Explain(err).Error())
		_ = s.SetDeadline(time.Now().Add(lastWords))
		_, _ = io.Copy(io.Discard, s)
	case isExchange:
		serve(conn, func(caller *x509.Certificate, q request) reply { return m.answer(s, caller, q) })
	default:
		s.trust()
		return conn
	}
	return nil
}

// sharesAddress reports whether the configuration has another member at this one's address.
func (m *Member) sharesAddress() bool {
	k := m.ownKeys()
	return slices.ContainsFunc(m.Configuration().Members, func(o algo.Member) bool { return o.Addr == k.Addr && string(o.Name) != k.Name })
}

// refusedByCaller reports whether a handshake has ended with an alert from the other side.
func refusedByCaller(err error) bool {
	op, ok := errors.AsType[*net.OpError](err)
	return ok && op.Op == "remote error"
}

// warn logs that a caller was refused, unless another one was a moment ago.
func (m *Member) warn(socket net.Conn, why string) {
	m.mu.Lock()
	due := time.Since(m.warned) >= warnEvery
	if due {
		m.warned = time.Now()
	}
	m.mu.Unlock()
	if due {
		m.logger.Warn("refused a connection", "from", hostOf(socket.RemoteAddr().String()), "reason", why)
	}
}

// answer replies to a caller that has proven to have the key of its certificate.
func (m *Member) answer(s *stranger, caller *x509.Certificate, q request) reply {
	if q.Join == nil {
		r := m.describe(caller, q)
		if r.Listed {
			s.trust()
		}
		return r
	}
	r := m.admit(s, certs.Fingerprint(caller.PublicKey), *q.Join)
	if r.Refusal != nil {
		m.warn(s, r.Refusal.Text)
	}
	return r
}

// describe tells a caller where the cluster stands. One version decides both whether the caller is
// a member and which CA it gets, so the CA that came with its removal is out of its reach.
func (m *Member) describe(caller *x509.Certificate, q request) reply {
	c, k := m.Configuration(), m.ownKeys()
	ca, hasCA := k.authority(c.CA)
	r := reply{Cluster: c.Cluster, Version: c.Version, LacksCA: !hasCA, TTL: time.Duration(max(c.TTL, c.Before))}
	id, err := certs.Of(caller)
	r.Listed = err == nil && id.Kind == certs.Peer && c.Pins(algo.MemberKey, id.Name, certs.Fingerprint(caller.PublicKey))
	if !r.Listed {
		return r
	}
	r.Settings, r.Process = k.Settings, m.process
	if member, _ := c.Member(algo.PeerName(id.Name)); m.cluster.Load() != nil {
		r.Majority, r.Admits = m.current(), m.majorityWithout(member.Name)
		m.hear(member, q)
	}
	if c.Version > q.Version {
		r.Configuration = (*state.Configuration)(&c)
	}
	if hasCA && c.CA != q.CA {
		r.Authority = &ca
	}
	return r
}

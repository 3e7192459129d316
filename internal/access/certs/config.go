package certs

import (
	"cmp"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"slices"
	"time"
)

// JoinProtocol is the name in ALPN of the exchange by which machines join. Only the peers' port of a member
// agrees to it, so a client can offer it to recognize that port.
const JoinProtocol = "conch-join"

// checkOwn returns the configuration of a program that brings its own, or why it would let
// anybody in.
func checkOwn(c *tls.Config) (*tls.Config, error) {
	c = c.Clone()
	if c.RootCAs == nil {
		c.RootCAs = c.ClientCAs
	}
	switch {
	case c.GetConfigForClient != nil:
		return nil, errors.New("GetConfigForClient is not supported; set GetCertificate and VerifyPeerCertificate, which are called for each connection")
	case len(c.Certificates) == 0 && c.GetCertificate == nil && c.GetClientCertificate == nil:
		return nil, errors.New("it has no certificate: set Certificates or GetCertificate")
	case c.RootCAs == nil && c.VerifyPeerCertificate == nil:
		return nil, errors.New("it trusts nobody: set RootCAs or VerifyPeerCertificate")
	}
	return c, nil
}

// Server returns the configuration of a server that is open to these kinds. Each handshake
// takes the certificates that there are then.
func (s *Source) Server(protocols []string, kinds ...Kind) *tls.Config {
	return &tls.Config{
		MinVersion: tls.VersionTLS13,
		NextProtos: protocols,
		GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) {
			m := s.current()
			c := m.common(protocols)
			c.GetCertificate = func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return m.certificate() }
			c.ClientCAs, c.ClientAuth = cmp.Or(c.ClientCAs, c.RootCAs), tls.RequireAndVerifyClientCert
			if c.ClientCAs == nil {
				c.ClientAuth = tls.RequireAnyClientCert // which the program's VerifyPeerCertificate judges
			}
			c.VerifyConnection = func(state tls.ConnectionState) error {
				id, err := s.identify(m, &state)
				if err == nil && !slices.Contains(kinds, id.Kind) {
					return fmt.Errorf("the certificate is for %s, and only a %s may connect here", id, kinds[0])
				}
				return err
			}
			return c, nil
		},
	}
}

// Client returns the configuration for connections to a peer; an empty name is any peer. Each
// handshake takes the certificates that there are then.
func (s *Source) Client(peer string, protocols ...string) *tls.Config {
	c := s.latest().common(protocols)
	// VerifyConnection comes first, and looks at the files.
	c.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return s.latest().certificate() }
	c.InsecureSkipVerify = true // names in certificates are those of peers, not of hosts: they are verified here
	c.VerifyConnection = func(state tls.ConnectionState) error {
		m := s.current()
		if m.config.RootCAs != nil {
			if _, err := m.chains(state.PeerCertificates, m.now(), x509.ExtKeyUsageServerAuth); err != nil {
				return err
			}
		}
		id, err := s.identify(m, &state)
		switch {
		case err != nil:
			return err
		case id.Kind != Peer:
			return fmt.Errorf("the certificate there is for %s, not for a peer", id)
		case peer != "" && id.Name != peer:
			return &OtherError{peer, id}
		}
		return nil
	}
	return c
}

// ClientAt is like Client for a peer at HOST:PORT. The handshake names the host (SNI), so that a
// proxy can choose the server. A name in the program's own configuration takes precedence.
func (s *Source) ClientAt(addr, peer string, protocols ...string) *tls.Config {
	c := s.Client(peer, protocols...)
	host, _, _ := net.SplitHostPort(addr)
	c.ServerName = cmp.Or(c.ServerName, host)
	return c
}

// OtherError says that another peer is at an address than the one that was looked for.
type OtherError struct {
	Wanted string
	Found  Identity
}

func (e *OtherError) Error() string {
	return fmt.Sprintf("the certificate there is for %s, not for %s", e.Found, e.Wanted)
}

// common returns what servers and clients have in common. Nothing is resumed, so that every
// connection is judged by the certificates of now.
func (m *material) common(protocols []string) *tls.Config {
	c := m.config.Clone()
	c.MinVersion, c.MaxVersion = tls.VersionTLS13, 0
	c.NextProtos = protocols
	c.SessionTicketsDisabled, c.ClientSessionCache = true, nil
	c.Certificates, c.GetCertificate, c.GetClientCertificate = nil, nil, nil
	return c
}

// identify returns who is at the other end, unless the program's own rules are against it.
func (s *Source) identify(m *material, state *tls.ConnectionState) (Identity, error) {
	if m.config.VerifyConnection != nil {
		if err := m.config.VerifyConnection(*state); err != nil {
			return Identity{}, err
		}
	}
	id, err := s.Proven(state)
	if err == nil {
		s.warnForeign(m, id, state.PeerCertificates[0])
	}
	return id, err
}

// certificate returns the certificate to show.
func (m *material) certificate() (*tls.Certificate, error) {
	switch c := m.config; {
	case len(c.Certificates) > 0:
		return &c.Certificates[0], nil
	case c.GetCertificate != nil:
		return c.GetCertificate(&tls.ClientHelloInfo{})
	default:
		return c.GetClientCertificate(&tls.CertificateRequestInfo{})
	}
}

// Edition returns a text that is another one when the certificate, or an authority in a file,
// has changed. It does not look at the files, as every handshake and Leaf do.
func (s *Source) Edition() (string, error) {
	m := s.latest()
	if m.edition != "" {
		return m.edition, nil
	}
	chain, err := m.chain()
	if err != nil {
		return "", err
	}
	return fmt.Sprintf("%x", sha256.Sum256(chain[0].Raw)), nil
}

// Leaf returns the certificate that is in use.
func (s *Source) Leaf() (*x509.Certificate, error) {
	chain, err := s.current().chain()
	if err != nil {
		return nil, err
	}
	return chain[0], nil
}

// chain returns the certificate to show, and those that it comes with.
func (m *material) chain() ([]*x509.Certificate, error) {
	cert, err := m.certificate()
	switch {
	case err != nil:
		return nil, err
	case cert == nil || len(cert.Certificate) == 0:
		return nil, errNoCertificate
	}
	return x509.ParseCertificates(slices.Concat(cert.Certificate...))
}

func (m *material) now() time.Time {
	if m.config.Time != nil {
		return m.config.Time()
	}
	return time.Now()
}

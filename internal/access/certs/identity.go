// Package certs has the certificates by which peers and programs prove who they are: it
// makes them, reads them again while they are in use, and says what did not fit.
//
// An identity is a name in the certificate, never an address. By default it is a SPIFFE ID whose
// path ends in /peer/NAME or /program/NAME. Names finds it in host names and IDs of other forms.
package certs

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/conchlock/conch/algo"
)

// Kind says what somebody is. A program never takes part as a peer.
type Kind string

// The kinds.
const (
	Peer    Kind = "peer"
	Program Kind = "program"
)

// Identity is who a certificate is for.
type Identity struct {
	Kind Kind
	Name string
}

// String returns "peer a" or "program billing".
func (i Identity) String() string { return string(i.Kind) + " " + i.Name }

const (
	scheme = "spiffe"
	domain = "conch" // the trust domain of the authorities that Conch makes
)

// URI returns the name that Conch writes into a certificate.
func (i Identity) URI() *url.URL {
	return &url.URL{Scheme: scheme, Host: domain, Path: "/" + string(i.Kind) + "/" + i.Name}
}

// programName is what a SPIFFE ID allows between two slashes, within bounds.
var programName = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`^[a-zA-Z0-9_-][a-zA-Z0-9._-]{0,62}$`)
})

// Check returns an error if no certificate can be for i.
func (i Identity) Check() error {
	switch i.Kind {
	case Peer:
		return algo.PeerName(i.Name).Check()
	case Program:
		if !programName().MatchString(i.Name) {
			return fmt.Errorf("%q is not a valid name for a program: use at most 63 letters, digits, dots, hyphens and underscores, and no dot first", i.Name)
		}
		return nil
	}
	return fmt.Errorf("%q is neither a peer nor a program", i.Kind)
}

// spiffeIDs returns the SPIFFE IDs of a certificate.
func spiffeIDs(cert *x509.Certificate) []*url.URL {
	return slices.DeleteFunc(slices.Clone(cert.URIs), func(u *url.URL) bool { return u.Scheme != scheme })
}

// domainOf returns the trust domain of a certificate, or "" if it has none.
func domainOf(cert *x509.Certificate) string {
	if ids := spiffeIDs(cert); len(ids) == 1 {
		return strings.ToLower(ids[0].Host)
	}
	return ""
}

// Of returns who a certificate is for by its SPIFFE ID, in whichever trust domain. It does not say
// whether to believe it.
func Of(cert *x509.Certificate) (Identity, error) {
	ids := spiffeIDs(cert)
	if len(ids) == 1 {
		path := strings.Split(ids[0].Path, "/")
		if n := len(path); n >= 3 && (Kind(path[n-2]) == Peer || Kind(path[n-2]) == Program) {
			id := Identity{Kind(path[n-2]), path[n-1]}
			if err := id.Check(); err != nil {
				return Identity{}, fmt.Errorf("the certificate %s is for %q: %w", nameOf(cert), ids[0], err)
			}
			return id, nil
		}
	}
	return Identity{}, fmt.Errorf("the certificate %s is for %s; it needs one SPIFFE ID that ends in /peer/NAME or /program/NAME, "+
		"unless tls-names says where the name is, as in {peer}.example.org", nameOf(cert), subjects(cert))
}

// Proven returns who is at the other end of a connection whose handshake has succeeded
// with a configuration of s.
func (s *Source) Proven(state *tls.ConnectionState) (Identity, error) {
	if len(state.PeerCertificates) == 0 {
		return Identity{}, errNoCertificate
	}
	return s.names.Of(state.PeerCertificates[0])
}

// accepted carries a source along with a connection, through servers that insist on a *tls.Conn.
type accepted struct {
	net.Conn
	source *Source
}

// Accept is tls.Server for a configuration that comes from s.Server. Caller takes the result.
func (s *Source) Accept(conn net.Conn, config *tls.Config) *tls.Conn {
	return tls.Server(&accepted{conn, s}, config)
}

// Caller returns who has proven to be at the other end of a connection from Source.Accept.
func Caller(conn *tls.Conn) (Identity, error) {
	below, ok := conn.NetConn().(*accepted)
	if !ok {
		return Identity{}, errNoCertificate
	}
	state := conn.ConnectionState()
	return below.source.Proven(&state)
}

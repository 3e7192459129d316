package certs

import (
	"bytes"
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"
)

var errNoCertificate = errors.New("it has shown no certificate")

// nameOf returns what an authority calls itself, or whom it has issued a certificate for, in
// quotes.
func nameOf(cert *x509.Certificate) string {
	return fmt.Sprintf("%.100q", cmp.Or(cert.Subject.CommonName, cert.Subject.String()))
}

// called says which certificate a message is about.
func called(cert *x509.Certificate) string {
	if id, err := Of(cert); err == nil {
		return "the certificate of " + id.String()
	}
	if isAuthority(cert) {
		return "the authority " + nameOf(cert)
	}
	return "the certificate " + nameOf(cert)
}

// stamp writes a time for messages.
func stamp(t time.Time) string { return t.UTC().Format("2006-01-02 15:04 UTC") }

// clock says what the clock says, to the hour: a reason that is another one every second
// would be logged again and again.
func clock(now time.Time) string {
	return "by the clock here it is " + now.UTC().Format("2006-01-02, past 15:00 UTC")
}

// Timely returns an error if a certificate is not valid at a time.
func Timely(cert *x509.Certificate, now time.Time) error {
	switch {
	case now.After(cert.NotAfter):
		return fmt.Errorf("%s expired at %s, and %s: issue a new one, or correct the clock", called(cert), stamp(cert.NotAfter), clock(now))
	case now.Before(cert.NotBefore):
		return fmt.Errorf("%s is not valid before %s, and %s: correct the clock", called(cert), stamp(cert.NotBefore), clock(now))
	}
	return nil
}

// chains returns the ways from a certificate, which comes with others, to the authorities. The
// error says why there is none.
func (m *material) chains(chain []*x509.Certificate, now time.Time, usage x509.ExtKeyUsage) ([][]*x509.Certificate, error) {
	if len(chain) == 0 {
		return nil, errNoCertificate
	}
	options := x509.VerifyOptions{Roots: m.config.RootCAs, Intermediates: x509.NewCertPool(), CurrentTime: now, KeyUsages: []x509.ExtKeyUsage{usage}}
	for _, cert := range chain[1:] {
		options.Intermediates.AddCert(cert)
	}
	chains, err := chain[0].Verify(options)
	if invalid, ok := errors.AsType[x509.CertificateInvalidError](err); ok && invalid.Reason == x509.Expired {
		return nil, cmp.Or(Timely(invalid.Cert, now), err)
	}
	switch {
	case err == nil:
		return chains, nil
	case errors.As(err, new(x509.UnknownAuthorityError)):
		return nil, m.untrusted(chain)
	}
	return nil, fmt.Errorf("%s does not prove anything: %s", called(chain[0]), strings.TrimPrefix(err.Error(), "x509: "))
}

// untrusted says why no authority vouches for a chain.
func (m *material) untrusted(chain []*x509.Certificate) error {
	leaf := chain[0]
	if bytes.Equal(leaf.RawIssuer, leaf.RawSubject) {
		return fmt.Errorf("%s is self-signed: have it issued by an authority", called(leaf))
	}
	for _, issuer := range slices.Concat(chain[1:], m.authorities) {
		if !bytes.Equal(leaf.RawIssuer, issuer.RawSubject) {
			continue
		}
		if err := leaf.CheckSignatureFrom(issuer); err != nil {
			return fmt.Errorf("%s names %s as its issuer, but does not match the certificate of that name (%s): have it issued again",
				called(leaf), nameOf(issuer), strings.TrimPrefix(err.Error(), "x509: "))
		}
	}
	var names []string
	for _, cert := range m.authorities {
		names = append(names, nameOf(cert))
	}
	return fmt.Errorf("%s was issued by %.100q, and trusted here: %.500s; trust its root authority, and put all intermediate ones into the certificate's file",
		called(leaf), leaf.Issuer.CommonName, cmp.Or(strings.Join(names, ", "), "others"))
}

// Explain says in a sentence why a connection has failed, if it was for the sake of a
// certificate. It takes errors of a handshake and of the first read after it, by which a
// client learns that its certificate was refused.
func (s *Source) Explain(err error) error {
	var verification *tls.CertificateVerificationError
	var remote *net.OpError
	switch {
	case err == nil:
	case errors.As(err, &verification):
		m := s.current()
		if _, why := m.chains(verification.UnverifiedCertificates, m.now(), x509.ExtKeyUsageClientAuth); why != nil {
			return why
		}
	case errors.As(err, new(tls.RecordHeaderError)):
		return ErrPlain
	case errors.As(err, &remote) && remote.Op == "remote error":
		return s.refused(remote.Err)
	case strings.HasSuffix(err.Error(), noCertificateText):
		return errNoCertificate
	}
	return err
}

// noCertificateText ends an error of crypto/tls that has no type. It only selects a clearer message.
const noCertificateText = "client didn't provide a certificate"

// ErrPlain says that the other end does not speak TLS.
var ErrPlain = errors.New("it answers without TLS")

// ErrRefused says that the other end has refused this side's certificate without giving a reason.
var ErrRefused = errors.New("it refuses")

// ErrVacant says that the other end speaks TLS, but not the protocol of the peers.
var ErrVacant = errors.New("no peer runs there yet: the machine is still joining the cluster, or another program uses the port")

// Alerts of TLS, which crypto/tls does not name.
const (
	alertBadCertificate     = tls.AlertError(42)
	alertExpiredCertificate = tls.AlertError(45)
	alertUnknownAuthority   = tls.AlertError(48)
	alertNoProtocol         = tls.AlertError(120)
)

// refused explains an alert of the other end, which says little, by what is known here.
func (s *Source) refused(alert error) error {
	m := s.current()
	leaf, err := s.Leaf()
	if err != nil {
		return err
	}
	now := m.now()
	switch alert.Error() {
	case alertExpiredCertificate.Error():
		if err := cmp.Or(Timely(leaf, now), s.Flaw(now)); err != nil {
			return fmt.Errorf("it refuses this side: %w", err)
		}
		return fmt.Errorf("it says that %s is not valid now; it is from %s to %s, and %s: compare the clocks", called(leaf), stamp(leaf.NotBefore), stamp(leaf.NotAfter), clock(now))
	case alertUnknownAuthority.Error():
		return fmt.Errorf("it does not trust %.100q, which has issued %s: add that authority there", leaf.Issuer.CommonName, called(leaf))
	case alertNoProtocol.Error():
		return ErrVacant
	case alertBadCertificate.Error():
		return fmt.Errorf("%w %s, and its log says why", ErrRefused, called(leaf))
	}
	return fmt.Errorf("it refuses the connection: %w", alert)
}

package certs

import (
	"cmp"
	"crypto/ecdsa"
	"crypto/sha256"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"math/big"
	"net"
	"net/url"
	"slices"
	"time"
)

// skew is how much earlier than now a new certificate begins, for machines whose clocks
// are behind.
const skew = time.Hour

// Authority issues certificates.
type Authority struct {
	cert *x509.Certificate
	key  any
}

// Files are a certificate and its key in PEM.
type Files struct{ Cert, Key []byte }

// NewAuthority makes an authority that is valid until a time. Its name has a part of its own,
// so that messages can tell two authorities apart.
func NewAuthority(now, until time.Time) (Files, error) {
	key := NewKey()
	cert := authorityTemplate(key)
	return sign(cert, cert, key, key, now, until)
}

func authorityTemplate(key *ecdsa.PrivateKey) *x509.Certificate {
	return &x509.Certificate{
		Subject:               pkix.Name{CommonName: fmt.Sprintf("Conch authority %.4x", Fingerprint(key.Public()))},
		URIs:                  []*url.URL{{Scheme: scheme, Host: domain}},
		BasicConstraintsValid: true,
		IsCA:                  true,
		KeyUsage:              x509.KeyUsageCertSign | x509.KeyUsageCRLSign,
	}
}

// ReadAuthority reads what NewAuthority has made.
func ReadAuthority(f Files) (*Authority, error) {
	return authorityIn(file{path: "the certificate", data: f.Cert}, file{path: "the key", data: f.Key})
}

// OpenAuthority reads an authority from the files of its certificate and its key.
func OpenAuthority(cert, key string) (*Authority, error) {
	return authorityIn(readFile(cert), readFile(key))
}

// authorityIn takes the certificate that the key is for. If that was renewed, it takes the latest.
func authorityIn(certs, key file) (*Authority, error) {
	all, err := certs.certificates()
	if err != nil {
		return nil, err
	}
	signer, err := key.privateKey()
	if err != nil {
		return nil, err
	}
	all = slices.DeleteFunc(all, func(cert *x509.Certificate) bool { return !fits(signer, cert) })
	if len(all) == 0 {
		return nil, fmt.Errorf("%s does not fit %s: it is the key of another certificate", key.path, certs.path)
	}
	cert := slices.MaxFunc(all, func(a, b *x509.Certificate) int { return a.NotAfter.Compare(b.NotAfter) })
	if err := CheckAuthority(cert); err != nil {
		return nil, fmt.Errorf("%s: %w", certs.path, err)
	}
	return &Authority{cert, signer}, nil
}

// Until returns when the authority ends, and with it all that it has issued.
func (a *Authority) Until() time.Time { return a.cert.NotAfter }

// Issue makes a certificate with a key of its own. Hosts are names and IP addresses for curl
// and browsers.
func (a *Authority) Issue(id Identity, hosts []string, now, until time.Time) (Files, error) {
	return a.issue(NewKey(), id, id.URI(), hosts, now, until)
}

// Renew is like Issue, but keeps the SPIFFE ID of an earlier certificate, with its trust domain.
func (a *Authority) Renew(old *x509.Certificate, hosts []string, now, until time.Time) (Files, error) {
	id, err := Of(old)
	if err != nil {
		return Files{}, err
	}
	return a.issue(NewKey(), id, spiffeIDs(old)[0], hosts, now, until)
}

// Check returns an error if a certificate that a has issued cannot do its job at a time. The
// authority may have expired, or be limited to other names or usages.
func (a *Authority) Check(f Files, now time.Time) error {
	issued := files{cert: file{data: f.Cert}, key: file{data: f.Key}, ca: file{data: a.cert.Raw}}
	r, err := issued.examine(Names{}, now, implied)
	if err != nil {
		return err
	}
	return cmp.Or(Timely(a.cert, now), r.Trust, r.Usage)
}

func (a *Authority) issue(key *ecdsa.PrivateKey, id Identity, uri *url.URL, hosts []string, now, until time.Time, more ...*url.URL) (Files, error) {
	if err := id.Check(); err != nil {
		return Files{}, err
	}
	if until.After(a.cert.NotAfter) {
		until = a.cert.NotAfter
	}
	cert := &x509.Certificate{
		Subject:     pkix.Name{CommonName: id.Name},
		URIs:        append([]*url.URL{uri}, more...),
		KeyUsage:    x509.KeyUsageDigitalSignature,
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth},
	}
	if id.Kind == Peer {
		cert.ExtKeyUsage = append(cert.ExtKeyUsage, x509.ExtKeyUsageServerAuth)
	}
	for _, host := range hosts {
		if ip := net.ParseIP(host); ip != nil {
			cert.IPAddresses = append(cert.IPAddresses, ip)
		} else {
			cert.DNSNames = append(cert.DNSNames, host)
		}
	}
	return sign(cert, a.cert, key, a.key, now, until)
}

// sign completes a certificate, has it signed, and encodes it. The same arguments give the same bytes.
func sign(cert, parent *x509.Certificate, key *ecdsa.PrivateKey, by any, now, until time.Time) (Files, error) {
	// Without a random source, ECDSA follows RFC 6979.
	create := func() ([]byte, error) { return x509.CreateCertificate(nil, cert, parent, &key.PublicKey, by) }
	cert.SerialNumber, cert.NotBefore, cert.NotAfter = big.NewInt(1), now.Add(-skew), until
	draft, err := create()
	if err != nil {
		return Files{}, err
	}

	// Certificates that differ in anything need different serial numbers.
	hash := sha256.Sum256(draft)
	cert.SerialNumber = new(big.Int).SetBytes(hash[:16])
	signed, err := create()
	if err != nil {
		return Files{}, err
	}

	private, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return Files{}, err
	}
	return Files{
		Cert: pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: signed}),
		Key:  pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: private}),
	}, nil
}

package certs

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"math/big"
	"net"
	"net/url"
	"time"

	"github.com/conchlock/conch/internal/plain"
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
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return Files{}, err
	}
	public, err := x509.MarshalPKIXPublicKey(&key.PublicKey)
	if err != nil {
		return Files{}, err
	}
	cert := &x509.Certificate{
		Subject:               pkix.Name{CommonName: fmt.Sprintf("Conch authority %x", sha256.Sum256(public))[:len("Conch authority ")+8]},
		URIs:                  []*url.URL{{Scheme: scheme, Host: domain}},
		BasicConstraintsValid: true,
		IsCA:                  true,
		KeyUsage:              x509.KeyUsageCertSign | x509.KeyUsageCRLSign,
	}
	return sign(cert, cert, key, key, now, until)
}

// ReadAuthority reads what NewAuthority has made, or another authority in the same form. Of
// several certificates it takes the one that the key is for.
func ReadAuthority(f Files) (*Authority, error) {
	misfit := errors.New("there is no certificate in PEM")
	for rest := plain.Text(f.Cert); ; {
		var block *pem.Block
		if block, rest = pem.Decode(rest); block == nil {
			return nil, misfit
		}
		pair, err := tls.X509KeyPair(pem.EncodeToMemory(block), plain.Text(f.Key))
		if err != nil {
			misfit = err
			continue
		}
		if !pair.Leaf.IsCA {
			return nil, fmt.Errorf("%s is not the certificate of an authority", called(pair.Leaf))
		}
		return &Authority{pair.Leaf, pair.PrivateKey}, nil
	}
}

// Until returns when the authority ends, and with it all that it has issued.
func (a *Authority) Until() time.Time { return a.cert.NotAfter }

// Issue makes a certificate with a key of its own. Hosts are names and IP addresses for curl
// and browsers; Conch ignores them.
func (a *Authority) Issue(id Identity, hosts []string, now, until time.Time) (Files, error) {
	if err := id.Check(); err != nil {
		return Files{}, err
	}
	if until.After(a.cert.NotAfter) {
		until = a.cert.NotAfter
	}
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return Files{}, err
	}
	cert := &x509.Certificate{
		Subject:     pkix.Name{CommonName: id.Name},
		URIs:        []*url.URL{id.URI()},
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

// sign completes a certificate, has it signed, and encodes it.
func sign(cert, parent *x509.Certificate, key *ecdsa.PrivateKey, by any, now, until time.Time) (Files, error) {
	serial, err := rand.Int(rand.Reader, new(big.Int).Lsh(big.NewInt(1), 127))
	if err != nil {
		return Files{}, err
	}
	cert.SerialNumber, cert.NotBefore, cert.NotAfter = serial, now.Add(-skew), until
	signed, err := x509.CreateCertificate(rand.Reader, cert, parent, &key.PublicKey, by)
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

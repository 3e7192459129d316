package certstest

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/conchlock/conch/internal/access/certs"
)

// Cert is a certificate with its key, as another authority than that of Conch may issue it.
type Cert struct {
	*x509.Certificate
	Key crypto.Signer
}

// Change alters a certificate before it is signed.
type Change func(*x509.Certificate)

// IsCA makes a certificate that of an authority.
func IsCA(c *x509.Certificate) {
	c.IsCA, c.BasicConstraintsValid, c.KeyUsage = true, true, x509.KeyUsageCertSign
}

// Ends makes a certificate end some time from now.
func Ends(in time.Duration) Change {
	return func(c *x509.Certificate) { c.NotAfter = time.Now().Add(in) }
}

// Only limits a certificate to one usage.
func Only(usage x509.ExtKeyUsage) Change {
	return func(c *x509.Certificate) { c.ExtKeyUsage = []x509.ExtKeyUsage{usage} }
}

// Root makes a root authority.
func Root(t testing.TB, name string, changes ...Change) *Cert {
	t.Helper()
	return (*Cert)(nil).Sign(t, name, append(changes, IsCA)...)
}

// Sign issues a certificate that is valid from last month to next year. Names are host names and
// URIs, separated by spaces. The first one is the common name, too.
func (c *Cert) Sign(t testing.TB, names string, changes ...Change) *Cert {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	return c.SignKey(t, key, names, changes...)
}

// SignKey is like Sign for a key that exists.
func (c *Cert) SignKey(t testing.TB, key crypto.Signer, names string, changes ...Change) *Cert {
	t.Helper()
	all := strings.Fields(names)
	cert := &x509.Certificate{Subject: pkix.Name{CommonName: all[0]}, NotBefore: time.Now().AddDate(0, -1, 0), NotAfter: time.Now().AddDate(1, 0, 0)}
	for _, name := range all {
		if u, err := url.Parse(name); err == nil && u.Scheme != "" {
			cert.URIs = append(cert.URIs, u)
		} else if strings.Contains(name, ".") {
			cert.DNSNames = append(cert.DNSNames, name)
		}
	}
	for _, change := range changes {
		change(cert)
	}
	if c == nil {
		c = &Cert{cert, key}
	}
	der, err := x509.CreateCertificate(rand.Reader, cert, c.Certificate, key.Public(), c.Key)
	if err == nil {
		cert, err = x509.ParseCertificate(der)
	}
	if err != nil {
		t.Fatal(err)
	}
	return &Cert{cert, key}
}

// PEM returns certificates, one after the other.
func PEM(chain ...*Cert) (text string) {
	for _, c := range chain {
		text += string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: c.Raw}))
	}
	return text
}

// KeyPEM returns the key in PKCS #8.
func (c *Cert) KeyPEM(t testing.TB) string {
	t.Helper()
	der, err := x509.MarshalPKCS8PrivateKey(c.Key)
	if err != nil {
		t.Fatal(err)
	}
	return string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der}))
}

// Install writes a chain to a file, and the key of its first certificate beside it. It returns path.
func Install(t testing.TB, path string, chain ...*Cert) string {
	t.Helper()
	Write(t, certs.KeyFile(path), []byte(chain[0].KeyPEM(t)))
	Write(t, path, []byte(PEM(chain...)))
	return path
}

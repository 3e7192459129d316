package certs

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"math/big"
	"net/url"
	"time"
)

// This file serves clusters that pin keys. They store only keys, and make certificates as needed.

// NewKey returns a new key for a member, a client or a CA.
func NewKey() *ecdsa.PrivateKey {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		panic(fmt.Sprintf("certs: generate a key: %v", err)) // The system's random source does not fail.
	}
	return key
}

// Fingerprint returns the SHA-256 hash of a public key's SubjectPublicKeyInfo. For a key of an
// unknown type it returns the hash of no bytes, which no usable key has.
func Fingerprint(public crypto.PublicKey) [sha256.Size]byte {
	der, _ := x509.MarshalPKIXPublicKey(public)
	return sha256.Sum256(der)
}

// AuthorityOf returns the CA that has a key. Its certificate never expires, and is the same at
// every member.
func AuthorityOf(key *ecdsa.PrivateKey) (*Authority, error) {
	cert := authorityTemplate(key)
	cert.SerialNumber, cert.NotBefore = big.NewInt(1), time.Unix(0, 0)
	cert.NotAfter = time.Date(9999, time.December, 31, 23, 59, 59, 0, time.UTC) // RFC 5280, 4.1.2.5
	der, err := x509.CreateCertificate(nil, cert, cert, key.Public(), key)      // Without a random source, ECDSA is deterministic.
	if err != nil {
		return nil, err
	}
	cert, err = x509.ParseCertificate(der)
	return &Authority{cert, key}, err
}

// Certify returns a certificate for an existing key, with any further URIs after that of the identity.
// Its chain ends with the CA's certificate.
func (a *Authority) Certify(key *ecdsa.PrivateKey, id Identity, hosts []string, now, until time.Time, more ...*url.URL) (*tls.Certificate, error) {
	f, err := a.issue(key, id, id.URI(), hosts, now, until, more...)
	if err != nil {
		return nil, err
	}
	pair, err := tls.X509KeyPair(f.Cert, f.Key)
	pair.Certificate = append(pair.Certificate, a.cert.Raw)
	return &pair, err
}

// CertifyMember is Certify for a member. The certificate is valid as long as the CA's, so no clock
// matters. Expiry would protect nothing, because each member has the CA's key.
//
// It is the same at each start, because a browser's exception is for one certificate.
func (a *Authority) CertifyMember(key *ecdsa.PrivateKey, name string, hosts []string) (*tls.Certificate, error) {
	return a.Certify(key, Identity{Kind: Peer, Name: name}, hosts, a.cert.NotBefore.Add(skew), a.cert.NotAfter)
}

// SelfSigned returns a certificate that only carries a key, for a party that knows that key.
func SelfSigned(key crypto.Signer) (*tls.Certificate, error) {
	der, err := x509.CreateCertificate(rand.Reader, new(x509.Certificate), new(x509.Certificate), key.Public(), key)
	return &tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key}, err
}

// IssuedBy reports whether a chain belongs to a peer, and was issued by the CA with a fingerprint.
// It ignores the clock: whoever has the CA's key can issue a certificate for any time, and a new
// machine's clock is often wrong.
func IssuedBy(chain []*x509.Certificate, ca [sha256.Size]byte) bool {
	if len(chain) != 2 || Fingerprint(chain[1].PublicKey) != ca {
		return false
	}
	id, err := Of(chain[0])
	return err == nil && id.Kind == Peer && chain[0].CheckSignatureFrom(chain[1]) == nil
}

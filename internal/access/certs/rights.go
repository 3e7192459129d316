package certs

import (
	"bytes"
	"crypto"
	"crypto/ecdsa"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"net/url"
	"slices"
	"time"
)

// The certificate of a limited credential has the client's rights, and the configuration pins the key
// and the rights together. So a client that changes or drops its rights is not listed any more. A
// release that knows no rights looks for the fingerprint of the key alone, and refuses the client.

const (
	// rightsScheme is that of the URI whose query has the rights.
	rightsScheme = "conch-rights"
	// limitedMark replaces the end of the hash in the pin of a limited credential, which leaves 192 bits.
	// It shows that there are rights even if the stored configuration lacks their readable copy.
	limitedMark = "\x00limited"
)

// CertifyClient is Certify for a client, whose certificate never expires. The rights are from
// rights.Rights.Encode.
func (a *Authority) CertifyClient(key *ecdsa.PrivateKey, name, rights string, now time.Time) (*tls.Certificate, error) {
	var limit []*url.URL
	if rights != "" {
		limit = append(limit, &url.URL{Scheme: rightsScheme, Opaque: "only", RawQuery: rights})
	}
	return a.Certify(key, Identity{Kind: Program, Name: name}, nil, now, a.Until(), limit...)
}

// Rights returns the rights in a certificate, for rights.Decode, or "" if it is not limited.
func Rights(cert *x509.Certificate) string {
	for _, uri := range cert.URIs {
		if uri.Scheme == rightsScheme {
			return uri.RawQuery
		}
	}
	return ""
}

// Pin returns what the configuration has to list for a certificate.
func Pin(cert *x509.Certificate) [sha256.Size]byte { return PinOf(cert.PublicKey, Rights(cert)) }

// PinOf returns the pin of a key with rights. Without rights, that is the key's Fingerprint.
func PinOf(public crypto.PublicKey, rights string) [sha256.Size]byte {
	key := Fingerprint(public)
	if rights == "" {
		return key
	}
	pin := sha256.Sum256(slices.Concat([]byte(rightsScheme), key[:], []byte(rights)))
	copy(pin[len(pin)-len(limitedMark):], limitedMark)
	return pin
}

// Limited reports whether a pin is that of a limited credential.
func Limited(pin [sha256.Size]byte) bool { return bytes.HasSuffix(pin[:], []byte(limitedMark)) }

// Package credential reads and writes the one string with which a remote client finds a cluster,
// recognizes it, and proves who it is.
//
// The string has six parts with dots between them:
//
//	conch-client-1.ADDRESSES.CA.CERTIFICATE.KEY.CHECKSUM
//
// The addresses are HOST:PORT, separated by commas. The certificates and the PKCS #8 key are in
// DER. These four parts are in URL-safe base64 without padding. The checksum is the CRC-32 (IEEE)
// of everything before its dot, as eight hexadecimal digits.
//
// No error of this package contains a part of the string.
package credential

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"errors"
	"fmt"
	"hash/crc32"
	"slices"
	"strings"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/access/secret"
)

const (
	// family begins the credentials of all releases, and prefix those in this format.
	family = secret.Credential
	prefix = family + "1"

	makeOne = "conch invite --client NAME"
)

// Credential is the decoded string.
type Credential struct {
	Addrs []string // The peers served clients there when the credential was made.
	CA    []byte   // It is the certificate of the cluster's CA.
	Cert  []byte
	Key   []byte
}

// MaxAddrs bounds the addresses in a credential, and in each answer to a keep-alive.
const MaxAddrs = 16

// Addrs returns where the members of a cluster serve clients. The voters come first, because other
// members come and go more often.
func Addrs(c algo.Configuration) []string {
	var voters, others []string
	for _, m := range c.Members {
		switch {
		case m.ClientAddr == "":
		case m.Votes:
			voters = append(voters, m.ClientAddr)
		default:
			others = append(others, m.ClientAddr)
		}
	}
	all := slices.Concat(voters, others)
	return all[:min(len(all), MaxAddrs)]
}

// Format keeps the key out of logs and errors.
func (Credential) Format(f fmt.State, _ rune) { _, _ = f.Write([]byte("(a client credential)")) }

// Encode returns the string, which is a secret.
func (c Credential) Encode() string {
	text := prefix
	for _, part := range [][]byte{[]byte(strings.Join(c.Addrs, ",")), c.CA, c.Cert, c.Key} {
		text += "." + base64.RawURLEncoding.EncodeToString(part)
	}
	return text + "." + checksum(text)
}

func checksum(text string) string { return fmt.Sprintf("%08x", crc32.ChecksumIEEE([]byte(text))) }

var (
	errNone       = errors.New("it is not a client credential, which begins with " + family + "; get one with " + makeOne)
	errEmpty      = errors.New("it is empty; get a credential with " + makeOne)
	errInvitation = errors.New("it is an invitation, with which a machine joins the cluster; get a client credential with " + makeOne)
	errSeveral    = errors.New("it has several different credentials; give only one")
	errLater      = errors.New("the credential is from a later release of Conch; upgrade this client")
	errTruncated  = errors.New("the credential is truncated; copy all of it again or, where long values are cut off, as in a crontab, put it in a file and set " + FileEnv)
	errDamaged    = errors.New("the credential is damaged; copy it again, or get a new one with " + makeOne)
)

// Parse decodes a string, in any form that secret.Find accepts.
func Parse(text string) (Credential, error) {
	found, err := secret.Find(text, family, isWhole)
	parts := strings.Split(found, ".")
	switch {
	case errors.Is(err, secret.ErrEmpty):
		return Credential{}, errEmpty
	case errors.Is(err, secret.ErrSeveral):
		return Credential{}, errSeveral
	case err != nil && secret.In(text):
		return Credential{}, errInvitation
	case err != nil, strings.Trim(parts[0][min(len(parts[0]), len(family)):], "0123456789") != "":
		return Credential{}, errNone
	case len(parts) > 1 && parts[0] != prefix:
		return Credential{}, errLater
	case len(parts) < 6 || len(parts[5]) < 8:
		return Credential{}, errTruncated
	case !isWhole(found):
		return Credential{}, errDamaged
	}
	var fields [4][]byte
	for i := range fields {
		var err error
		if fields[i], err = base64.RawURLEncoding.DecodeString(parts[i+1]); err != nil {
			return Credential{}, errDamaged
		}
	}
	return Credential{Addrs: strings.FieldsFunc(string(fields[0]), func(r rune) bool { return r == ',' }), CA: fields[1], Cert: fields[2], Key: fields[3]}, nil
}

// isWhole reports whether a string has all its parts, and the right checksum.
func isWhole(text string) bool {
	dot := strings.LastIndexByte(text, '.')
	return strings.Count(text, ".") == 5 && text[dot+1:] == checksum(text[:dot])
}

// PEM returns the certificate, the key and the CA's certificate, for tools such as Prometheus and
// curl. They can use it as all three of their files.
func (c Credential) PEM() []byte {
	block := func(kind string, der []byte) []byte { return pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}) }
	return slices.Concat(block("CERTIFICATE", c.Cert), block("PRIVATE KEY", c.Key), block("CERTIFICATE", c.CA))
}

// These errors say why a peer and a credential do not fit. Each continues "the peer at ADDRESS".
var (
	ErrForeign = errors.New("is not of the cluster that issued this credential, or that cluster has replaced its CA; " +
		"check the address, or get a new credential with " + makeOne)
	ErrRevoked = errors.New("refuses this credential: it was revoked, unless it is so new that the peer has not heard of it; " +
		"get a new one with " + makeOne)
)

// TLS returns a configuration for certs.Settings. A handshake fails with ErrForeign if the server's
// certificate is not from the credential's CA.
func (c Credential) TLS() (*tls.Config, error) {
	ca, errCA := x509.ParseCertificate(c.CA)
	pair, errPair := tls.X509KeyPair(c.PEM(), c.PEM())
	if errCA != nil || errPair != nil {
		return nil, errDamaged
	}
	pair.Certificate = pair.Certificate[:1]
	roots := x509.NewCertPool()
	roots.AddCert(ca)
	return &tls.Config{
		Certificates:          []tls.Certificate{pair},
		VerifyPeerCertificate: func(chain [][]byte, _ [][]*x509.Certificate) error { return verify(chain, roots) },
	}, nil
}

// verify checks the certificate of a server. The CA signs those of peers directly.
func verify(chain [][]byte, roots *x509.CertPool) error {
	if len(chain) == 0 {
		return ErrForeign
	}
	leaf, err := x509.ParseCertificate(chain[0])
	if err == nil {
		_, err = leaf.Verify(x509.VerifyOptions{Roots: roots})
	}
	if invalid, ok := errors.AsType[x509.CertificateInvalidError](err); ok && invalid.Reason == x509.Expired {
		return fmt.Errorf("its certificate is not valid now, so compare the clocks: %w", err)
	}
	if err != nil {
		return ErrForeign
	}
	return nil
}

package certs

import (
	"bytes"
	"crypto"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/user"
	"regexp"
	"slices"
	"strings"

	"github.com/conchlock/conch/internal/text/plain"
)

// maxFile is the size in bytes beyond which a file surely has something else.
const maxFile = 1 << 20

// file is what a file had when it was read, or why it could not be read.
type file struct {
	path string
	data []byte
	err  error
}

func readFile(path string) file {
	f := file{path: path}
	switch info, err := os.Stat(path); {
	case err != nil:
		f.err = err
	case !info.Mode().IsRegular() || info.Size() > maxFile:
		f.err = fmt.Errorf("%s is not a regular file of at most %d bytes; is it the right file?", path, maxFile)
	default:
		f.data, f.err = os.ReadFile(path)
	}
	if errors.Is(f.err, fs.ErrPermission) {
		name := fmt.Sprint(os.Getuid())
		if u, err := user.Current(); err == nil {
			name = u.Username
		}
		f.err = fmt.Errorf("%w; user %s must be able to enter its directory and read it, as after chown %[2]s %s", f.err, name, path)
	}
	return f
}

// Files that are joined, or pasted into YAML, get these before the lines that begin and end a
// block. A block that is commented out stays so.
var (
	joined   = regexp.MustCompile(`(?m)(^-----END [A-Z0-9 ]+-----)[ \t\r\x{feff}]*(-----BEGIN )`)
	indented = regexp.MustCompile(`(?m)^[ \t\x{feff}]+`)
)

// blocks returns the PEM blocks of a file. The error says that others had to be skipped.
func (f file) blocks() (all []*pem.Block, damage error) {
	text := joined.ReplaceAll(indented.ReplaceAll(plain.Text(f.data), nil), []byte("$1\n$2"))
	begun := bytes.Count(append([]byte("\n"), text...), []byte("\n-----BEGIN "))
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		all = append(all, block)
	}
	if len(all) < begun {
		damage = fmt.Errorf("%s is cut short or damaged: only %d of its %d PEM blocks can be read; copy it again", f.path, len(all), begun)
	}
	return all, damage
}

// certificates returns the certificates that a file has in PEM or DER. Without an error there is at
// least one.
func (f file) certificates() (all []*x509.Certificate, err error) {
	if f.err != nil {
		return nil, f.err
	}
	blocks, _ := f.blocks()
	for _, block := range blocks {
		if block.Type != "CERTIFICATE" {
			continue
		}
		cert, err := x509.ParseCertificate(block.Bytes)
		if err != nil {
			return nil, fmt.Errorf("%s: certificate %d: %s", f.path, len(all)+1, strings.TrimPrefix(err.Error(), "x509: "))
		}
		all = append(all, cert)
	}
	if len(blocks) == 0 {
		all, _ = x509.ParseCertificates(f.data)
	}
	if len(all) == 0 {
		return nil, f.lacks("certificate")
	}
	return all, nil
}

// keyBlock returns the first PEM block with a private key, or nil.
func (f file) keyBlock() *pem.Block {
	blocks, _ := f.blocks()
	if i := slices.IndexFunc(blocks, func(b *pem.Block) bool { return strings.HasSuffix(b.Type, "PRIVATE KEY") }); i >= 0 {
		return blocks[i]
	}
	return nil
}

// privateKey returns the key that a file has in PEM or DER.
func (f file) privateKey() (crypto.Signer, error) {
	if f.err != nil {
		return nil, f.err
	}
	der, block := f.data, f.keyBlock()
	if block != nil {
		der = block.Bytes
	}
	if key, err := x509.ParsePKCS8PrivateKey(der); err == nil {
		if signer, ok := key.(crypto.Signer); ok {
			return signer, nil
		}
	}
	if key, err := x509.ParsePKCS1PrivateKey(der); err == nil {
		return key, nil
	}
	if key, err := x509.ParseECPrivateKey(der); err == nil {
		return key, nil
	}
	var encrypted struct {
		Scheme pkix.AlgorithmIdentifier
		Key    []byte
	}
	_, err := asn1.Unmarshal(der, &encrypted)
	encryptedDER := err == nil
	encryptedPEM := block != nil && strings.Contains(block.Type+block.Headers["Proc-Type"], "ENCRYPTED")
	switch {
	case encryptedDER || encryptedPEM:
		return nil, fmt.Errorf("%s is encrypted with a passphrase; write the key without one: openssl pkey -in %[1]s -out NAME-key.pem", f.path)
	case block == nil:
		return nil, f.lacks("private key")
	}
	return nil, fmt.Errorf("%s has a %.40q block that cannot be used: the key must be RSA, ECDSA on P-256, P-384 or P-521, or Ed25519, as openssl genpkey writes it", f.path, block.Type)
}

// lacks says that a file has no certificate or no key.
func (f file) lacks(what string) error {
	blocks, damage := f.blocks()
	switch {
	case len(blocks) > 0:
		return fmt.Errorf("%s: it has no %s in PEM format, but a %.40q block; is it the right file?", f.path, what, blocks[0].Type)
	case damage != nil:
		return fmt.Errorf("%s has no PEM data that is complete; copy it again", f.path)
	}
	return fmt.Errorf("%s has no PEM data, and no %s in DER; convert it with openssl, or make one with conch tls", f.path, what)
}

// ReadCertificates returns the certificates of a file. Without an error there is at least one.
func ReadCertificates(path string) ([]*x509.Certificate, error) { return readFile(path).certificates() }

// HasKey reports whether a file has a private key, whether or not it can be used.
func HasKey(path string) bool {
	f := readFile(path)
	_, err := f.privateKey()
	return err == nil || f.keyBlock() != nil
}

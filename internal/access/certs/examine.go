package certs

import (
	"bytes"
	"cmp"
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rsa"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// ext is how files with certificates and keys end.
const ext = ".pem"

// AuthorityFile is the file with the authorities beside a certificate.
const AuthorityFile = "ca" + ext

// KeyFile returns where conch tls writes the key of a certificate.
func KeyFile(cert string) string { return strings.TrimSuffix(cert, ext) + "-key" + ext }

// files are the three files of Settings, as they were read.
type files struct{ cert, key, ca file }

// read reads the files. It looks for those that are not named where common tools write them.
func (s Settings) read() files {
	f := files{cert: readFile(s.Cert)}
	dir, stem := filepath.Dir(s.Cert), strings.TrimSuffix(s.Cert, filepath.Ext(s.Cert))
	f.ca = find(s.CA, "tls-ca", filepath.Join(dir, AuthorityFile), filepath.Join(dir, "ca.crt"))
	f.key = find(s.Key, "tls-key", KeyFile(s.Cert), stem+".key")
	if s.Key == "" && errors.Is(f.key.err, fs.ErrNotExist) && f.cert.keyBlock() != nil {
		f.key = f.cert
	}
	return f
}

// find reads the file that a setting names or, without one, the first of two that exists.
func find(named, setting, first, second string) file {
	if named != "" {
		return readFile(named)
	}
	f := readFile(first)
	if !errors.Is(f.err, fs.ErrNotExist) {
		return f
	}
	if f := readFile(second); !errors.Is(f.err, fs.ErrNotExist) {
		return f
	}
	f.err = fmt.Errorf("%w, nor is there %s; name the file with %s", f.err, second, setting)
	return f
}

// edition returns a text that differs whenever the contents of the files do.
func (f files) edition() string {
	return fmt.Sprintf("%x", sha256.Sum256(bytes.Join([][]byte{f.cert.data, f.key.data, f.ca.data}, []byte{0})))
}

// Report says what the files of a certificate are good for. Peers, programs and conch tls show
// all go by it.
type Report struct {
	Chain    []*x509.Certificate // The certificate itself comes first.
	Identity Identity
	Domain   string // It is the trust domain of its SPIFFE ID, if it has one.
	Period   Period
	KeyFile  string
	CAFile   string

	// If one of these is set, the certificate cannot be used.
	Naming error // It has no name.
	Key    error // The key is missing, or does not fit.
	Trust  error // It proves nothing to the authorities, at any time.
	Usage  error // It is not allowed to do its job.

	// These say that a part of a file was skipped.
	CertDamage, CADamage error

	material *material
}

// Examine judges the files of s, for the job that the certificate's own name implies. The error
// says that there is no certificate to judge.
func Examine(s Settings, now time.Time) (*Report, error) {
	names, err := ParseNames(s.Names, s.Domain)
	if err != nil {
		return nil, err
	}
	return s.read().examine(names, now, implied)
}

// implied returns the job of a certificate for id.
func implied(id Identity) Role { return Role{Serves: id.Kind == Peer, Dials: true} }

func (f files) examine(names Names, now time.Time, roleOf func(Identity) Role) (*Report, error) {
	chain, err := f.cert.certificates()
	if err != nil {
		return nil, err
	}
	r := &Report{Chain: leafFirst(chain, names), KeyFile: f.key.path, CAFile: f.ca.path}
	leaf := r.Chain[0]
	r.Period, r.Domain = PeriodOf(leaf), domainOf(leaf)
	r.Identity, r.Naming = names.Of(leaf)
	_, r.CertDamage = f.cert.blocks()
	_, r.CADamage = f.ca.blocks()

	pair := tls.Certificate{Leaf: leaf}
	for _, cert := range r.Chain {
		pair.Certificate = append(pair.Certificate, cert.Raw)
	}
	pair.PrivateKey, r.Key = f.keyOf(leaf)
	authorities, err := f.ca.authorities()
	if r.Trust = err; err == nil {
		r.verify(authorities, now, roleOf(r.Identity))
	}
	r.material = trusting(authorities)
	r.material.config.Certificates = []tls.Certificate{pair}
	r.material.period, r.material.damage, r.material.edition = r.Period, cmp.Or(r.CertDamage, r.CADamage), f.edition()
	return r, nil
}

// leafFirst moves the certificate that is no authority to the front, since tools differ in the
// order. OpenSSL marks some leaves as authorities, so a name counts for more than that mark.
func leafFirst(chain []*x509.Certificate, names Names) []*x509.Certificate {
	i := slices.IndexFunc(chain, func(cert *x509.Certificate) bool {
		_, err := names.Of(cert)
		return err == nil || !isAuthority(cert)
	})
	if i <= 0 {
		return chain
	}
	return slices.Concat(chain[i:i+1], chain[:i], chain[i+1:])
}

// isAuthority reports whether a certificate can issue others. Roots of version 1 have no mark.
func isAuthority(cert *x509.Certificate) bool {
	return cert.IsCA || cert.Version < 3 && bytes.Equal(cert.RawIssuer, cert.RawSubject)
}

// CheckAuthority returns an error if a certificate cannot issue others.
func CheckAuthority(cert *x509.Certificate) error {
	if !isAuthority(cert) {
		return fmt.Errorf("%s is not the certificate of an authority", called(cert))
	}
	return nil
}

// OnlyAuthorities reports whether the file is one of authorities, not that of a peer or program.
func (r *Report) OnlyAuthorities() bool { return r.Naming != nil && isAuthority(r.Chain[0]) }

// keyOf returns the key of a certificate, if TLS 1.3 can use it.
func (f files) keyOf(leaf *x509.Certificate) (crypto.Signer, error) {
	key, err := f.key.privateKey()
	if err != nil {
		return nil, err
	}
	if !fits(key, leaf) {
		return nil, fmt.Errorf("%s does not fit %s: it is the key of another certificate", f.key.path, f.cert.path)
	}
	usable := false
	switch public := leaf.PublicKey.(type) {
	case *rsa.PublicKey:
		usable = public.N.BitLen() >= 1024 && public.N.BitLen() <= 8192
	case *ecdsa.PublicKey:
		usable = public.Curve != elliptic.P224()
	case ed25519.PublicKey:
		usable = true
	}
	if !usable {
		return nil, fmt.Errorf("%s: TLS cannot use such a key; use ECDSA on P-256, or RSA of 2048 to 8192 bits", f.key.path)
	}
	return key, nil
}

func fits(key crypto.Signer, cert *x509.Certificate) bool {
	public, ok := key.Public().(interface{ Equal(crypto.PublicKey) bool })
	return ok && public.Equal(cert.PublicKey)
}

// authorities returns the certificates of a file that must have only authorities.
func (f file) authorities() ([]*x509.Certificate, error) {
	all, err := f.certificates()
	for _, cert := range all {
		if err := CheckAuthority(cert); err != nil {
			return nil, fmt.Errorf("%s: %w", f.path, err)
		}
	}
	return all, err
}

// verify sets Trust, Usage and Period. The clock may be wrong, so only Period depends on it.
func (r *Report) verify(authorities []*x509.Certificate, now time.Time, role Role) {
	t := make(timeless)
	m, chain := trusting(t.copy(authorities)), t.copy(r.Chain)
	chains, err := m.chains(chain, now, x509.ExtKeyUsageAny)
	if r.Trust = err; err != nil {
		return
	}
	for _, need := range []struct {
		needed bool
		usage  x509.ExtKeyUsage
		why    string
	}{
		{role.Serves, x509.ExtKeyUsageServerAuth, "serverAuth, which a peer needs to accept connections"},
		{role.Dials, x509.ExtKeyUsageClientAuth, "clientAuth, which it needs to connect to peers"},
	} {
		if !need.needed {
			continue
		}
		allowed, err := m.chains(chain, now, need.usage)
		if err != nil {
			r.Usage = fmt.Errorf("%s, or an authority above it, lacks the extended key usage %s; have it issued with that usage", called(chain[0]), need.why)
			break
		}
		chains = allowed
	}
	t.restore(chains)
	r.Period = bestPeriod(chains, now)
}

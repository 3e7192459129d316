package certs

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/conchlock/conch/internal/plain"
)

// Settings say where the certificates are. They are conch.TLS, which documents the fields.
type Settings struct {
	Cert, Key, CA string
	Config        *tls.Config
	Optional      bool
}

// ext is how files with certificates and keys end.
const ext = ".pem"

// AuthorityFile and KeyFile are names by which files are found beside a certificate NAME.pem.
const AuthorityFile = "ca" + ext

// KeyFile returns where the key of a certificate is, unless somebody says otherwise.
func KeyFile(cert string) string { return strings.TrimSuffix(cert, ext) + "-key" + ext }

// maxFile is the size in bytes beyond which a file surely has something else.
const maxFile = 1 << 20

// Source is a certificate with its key and the authorities to trust, as they are now. It is
// safe for concurrent use.
type Source struct {
	cert, key, ca string
	own           bool // the configuration came from a program, and there are no files
	optional      bool
	logger        *slog.Logger

	mu   sync.Mutex
	read [3][]byte // what the files had when last was made
	last *material
	said string // what was last wrong with the files, to log it once
}

// material is what one handshake uses.
type material struct {
	config      *tls.Config // with the certificate, and the authorities as RootCAs; of a program, it may have more
	authorities []string    // their names, for messages
	edition     string      // another one whenever a file has changed
}

// Open returns a source, or why there is none. The logger is told when files have changed and
// cannot be used; nil discards that.
func Open(s Settings, logger *slog.Logger) (*Source, error) {
	logger = cmp.Or(logger, slog.New(slog.DiscardHandler))
	if s.Config != nil {
		if s.Cert != "" || s.Key != "" || s.CA != "" {
			return nil, errors.New("files and a tls.Config are given; give one of them")
		}
		config, err := checkOwn(s.Config)
		return &Source{own: true, optional: s.Optional, logger: logger, last: &material{config: config}}, err
	}
	if s.Cert == "" {
		return nil, errors.New("the file with the certificate is not given")
	}
	source := &Source{
		cert: s.Cert, key: cmp.Or(s.Key, KeyFile(s.Cert)), ca: cmp.Or(s.CA, filepath.Join(filepath.Dir(s.Cert), AuthorityFile)),
		optional: s.Optional, logger: logger,
	}
	return source, source.reread()
}

// Optional says that whoever has no TLS yet is still let in, and connected to.
func (s *Source) Optional() bool { return s.optional }

// current returns what to use now: what the files have or, if that cannot be used, what they
// had before.
func (s *Source) current() *material {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.own {
		return s.last
	}
	said := ""
	if err := s.reread(); err != nil {
		said = err.Error()
	}
	if said != "" && said != s.said {
		s.logger.Warn("new certificates cannot be used; those from before stay in use", "error", said)
	}
	s.said = said
	return s.last
}

// latest returns what was last found to be good.
func (s *Source) latest() *material {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.last
}

// reread looks at the files. An error leaves everything as it was.
func (s *Source) reread() error {
	var read [3][]byte
	for i, path := range []string{s.cert, s.key, s.ca} {
		var err error
		if read[i], err = readFile(path); err != nil {
			return err
		}
	}
	if s.last != nil && slices.EqualFunc(read[:], s.read[:], bytes.Equal) {
		return nil
	}
	next, err := s.parse(read)
	if err != nil {
		return err
	}
	next.edition = fmt.Sprintf("%x", sha256.Sum256(bytes.Join(read[:], []byte{0})))
	s.read, s.last = read, next
	return nil
}

// readFile reads a small file.
func readFile(path string) ([]byte, error) {
	info, err := os.Stat(path)
	if err != nil {
		return nil, err
	}
	if !info.Mode().IsRegular() || info.Size() > maxFile {
		return nil, fmt.Errorf("%s is not a regular file of at most %d bytes; is it the right file?", path, maxFile)
	}
	text, err := os.ReadFile(path)
	return plain.Text(text), err
}

// parse makes material of what the files have.
func (s *Source) parse(read [3][]byte) (*material, error) {
	for i, path := range []string{s.cert, s.key} {
		if block, _ := pem.Decode(read[i]); block == nil {
			return nil, fmt.Errorf("%s has no PEM data; conch tls issue makes a certificate and its key", path)
		}
	}
	pair, err := tls.X509KeyPair(read[0], read[1])
	if err != nil {
		return nil, fmt.Errorf("%s does not fit %s: %s", s.key, s.cert, strings.TrimPrefix(err.Error(), "tls: "))
	}
	m := &material{config: &tls.Config{Certificates: []tls.Certificate{pair}, RootCAs: x509.NewCertPool()}}
	if err := m.trust(read[2]); err != nil {
		return nil, fmt.Errorf("%s: %w", s.ca, err)
	}
	if _, err := Of(pair.Leaf); err != nil {
		return nil, fmt.Errorf("%s: %w", s.cert, err)
	}
	// The clock may be wrong, so a certificate that is not valid now will do as long as there
	// is no better one.
	now := time.Now()
	if Timely(pair.Leaf, now) == nil {
		chain, err := chainOf(&pair)
		if err == nil {
			err = m.verify(chain, now, x509.ExtKeyUsageAny)
		}
		if err != nil {
			return nil, fmt.Errorf("%s: %w", s.cert, err)
		}
	} else if s.last != nil && Timely(s.last.config.Certificates[0].Leaf, now) == nil {
		return nil, fmt.Errorf("%s: %w", s.cert, Timely(pair.Leaf, now))
	}
	return m, nil
}

// trust adds the authorities of a file.
func (m *material) trust(text []byte) error {
	authorities, err := parseCertificates(text)
	if err != nil {
		return err
	}
	for _, cert := range authorities {
		if !cert.IsCA {
			return fmt.Errorf("%s is not the certificate of an authority", called(cert))
		}
		m.config.RootCAs.AddCert(cert)
		m.authorities = append(m.authorities, nameOf(cert))
	}
	if len(m.authorities) == 0 {
		return errors.New("it has no certificate in PEM format; conch tls init makes an authority")
	}
	return nil
}

// ReadCertificates returns the certificates that a file has in PEM, none if it has something
// else.
func ReadCertificates(path string) ([]*x509.Certificate, error) {
	text, err := readFile(path)
	if err != nil {
		return nil, err
	}
	all, err := parseCertificates(text)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return all, nil
}

func parseCertificates(text []byte) (all []*x509.Certificate, err error) {
	for {
		var block *pem.Block
		if block, text = pem.Decode(text); block == nil {
			return all, nil
		}
		if block.Type != "CERTIFICATE" {
			continue
		}
		cert, err := x509.ParseCertificate(block.Bytes)
		if err != nil {
			return nil, fmt.Errorf("certificate %d: %s", len(all)+1, strings.TrimPrefix(err.Error(), "x509: "))
		}
		all = append(all, cert)
	}
}

// Verify returns an error if a certificate, with those that it comes with, proves nothing to
// somebody who trusts the authorities of a file.
func Verify(chain []*x509.Certificate, ca string, now time.Time) error {
	text, err := readFile(ca)
	if err != nil {
		return err
	}
	m := &material{config: &tls.Config{RootCAs: x509.NewCertPool()}}
	if err := m.trust(text); err != nil {
		return fmt.Errorf("%s: %w", ca, err)
	}
	return m.verify(chain, now, x509.ExtKeyUsageAny)
}

// chainOf returns a certificate and those that it comes with.
func chainOf(cert *tls.Certificate) ([]*x509.Certificate, error) {
	var chain []*x509.Certificate
	for _, der := range cert.Certificate {
		c, err := x509.ParseCertificate(der)
		if err != nil {
			return nil, err
		}
		chain = append(chain, c)
	}
	return chain, nil
}

package certs

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"
)

// Settings say where the certificates are. They are conch.TLS, which documents the fields.
type Settings struct {
	Cert, Key, CA string
	Config        *tls.Config
	Optional      bool
	Domain, Names string
}

// Role is the job that a certificate has to do.
type Role struct {
	Peer   string // It must be for this peer, if one is named.
	Serves bool   // It accepts connections.
	Dials  bool   // It makes connections.
}

// check returns an error if a certificate for id is somebody else's.
func (r Role) check(id Identity) error {
	if r.Peer != "" && id != (Identity{Peer, r.Peer}) {
		return fmt.Errorf("the certificate is for %s, and this is peer %s", id, r.Peer)
	}
	return nil
}

// Source is a certificate with its key and the authorities to trust, as they are now. It is
// safe for concurrent use.
type Source struct {
	settings Settings
	names    Names
	role     Role
	own      bool // the configuration came from a program, and there are no files
	logger   *slog.Logger

	mu      sync.Mutex
	last    *material
	said    string          // what was last wrong with the files, to log it once
	foreign map[string]bool // These trust domains have been warned of.
}

// material is what one handshake uses.
type material struct {
	config *tls.Config // with the certificate, and the authorities as RootCAs; of a program, it may have more

	// The rest is known only of files.
	authorities []*x509.Certificate
	edition     string // another one whenever a file has changed
	period      Period
	damage      error
}

// trusting returns material that has authorities, but no certificate yet.
func trusting(authorities []*x509.Certificate) *material {
	m := &material{config: &tls.Config{RootCAs: x509.NewCertPool()}, authorities: authorities}
	for _, cert := range authorities {
		m.config.RootCAs.AddCert(cert)
	}
	return m
}

// flaw says why files that can be used may still get no connection at a time.
func (m *material) flaw(now time.Time) error { return cmp.Or(m.damage, m.period.Check(now)) }

// Open is OpenAs for a program, which only makes connections.
func Open(s Settings, logger *slog.Logger) (*Source, error) {
	return OpenAs(Role{Dials: true}, s, logger)
}

// OpenAs returns a source whose certificate can do a job, or why there is none. Later files
// replace it only if they can do that job, too. The logger is told when they cannot; nil discards
// that.
//
// The clock may be wrong, so the first files are taken even if they have a Flaw.
func OpenAs(role Role, s Settings, logger *slog.Logger) (*Source, error) {
	names, err := ParseNames(s.Names, s.Domain)
	if err != nil {
		return nil, err
	}
	source := &Source{settings: s, names: names, role: role, own: s.Config != nil, logger: cmp.Or(logger, slog.New(slog.DiscardHandler)), foreign: make(map[string]bool)}
	switch {
	case source.own && (s.Cert != "" || s.Key != "" || s.CA != ""):
		err = errors.New("files and a tls.Config are given; give one of them")
	case source.own:
		err = source.adopt(s.Config)
	case s.Cert == "":
		err = errors.New("the file with the certificate is not given")
	default:
		err = source.reread()
	}
	if err != nil {
		return nil, err
	}
	return source, nil
}

// adopt uses the configuration of a program.
func (s *Source) adopt(c *tls.Config) error {
	config, err := checkOwn(c)
	s.last = &material{config: config}
	if err != nil || s.role.Peer == "" {
		return err
	}
	chain, err := s.last.chain()
	if err != nil {
		return err
	}
	id, err := s.names.Of(chain[0])
	return cmp.Or(err, s.role.check(id))
}

// Flaw returns an error if the files in use are damaged, or not valid at a time.
func (s *Source) Flaw(now time.Time) error {
	if s.own {
		return nil
	}
	return s.latest().flaw(now)
}

// Optional says that whoever has no TLS yet is still let in, and connected to.
func (s *Source) Optional() bool { return s.settings.Optional }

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
	f := s.settings.read()
	if s.last != nil && f.edition() == s.last.edition {
		return nil
	}
	now := time.Now()
	r, err := f.examine(s.names, now, func(Identity) Role { return s.role })
	if err != nil {
		return err
	}
	if r.Key != nil {
		return r.Key
	}
	if err := cmp.Or(r.Naming, r.Trust, s.role.check(r.Identity), r.Usage); err != nil {
		return fmt.Errorf("%s: %w", f.cert.path, err)
	}
	if err := r.material.flaw(now); err != nil && s.last != nil && !s.last.outdone(r.material, now) {
		return fmt.Errorf("%s: %w", f.cert.path, err)
	}
	s.last = r.material
	return nil
}

// outdone reports whether files with a flaw are no worse than m.
func (m *material) outdone(by *material, now time.Time) bool {
	return m.period.Check(now) != nil || m.damage != nil && by.period.Check(now) == nil
}

// maxForeign bounds the trust domains that are remembered.
const maxForeign = 64

// warnForeign logs once for each trust domain that it was let in although it is not that of this
// side's certificate. An authority may serve both staging and production.
func (s *Source) warnForeign(m *material, id Identity, theirs *x509.Certificate) {
	if !s.names.open() {
		return
	}
	chain, err := m.chain()
	if err != nil {
		return
	}
	ours, in := domainOf(chain[0]), domainOf(theirs)
	s.mu.Lock()
	defer s.mu.Unlock()
	if in == ours || s.foreign[in] || len(s.foreign) >= maxForeign {
		return
	}
	s.foreign[in] = true
	s.logger.Warn("a certificate of another trust domain was let in; set tls-domain to the domains that belong to this cluster", "who", id.String(), "domain", in, "own", ours)
}

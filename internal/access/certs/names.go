package certs

import (
	"crypto/x509"
	"errors"
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"github.com/conchlock/conch/internal/text/words"
)

// Names says who a certificate is for. The zero value takes the one SPIFFE ID of a certificate,
// of any trust domain, which must end in /peer/NAME or /program/NAME.
type Names struct {
	domains  []string // If there are any, the SPIFFE ID must be in one of them.
	patterns []pattern
}

// pattern is a host name or a URI with a gap for the name.
type pattern struct {
	text          string
	kind          Kind
	before, after string
	uri           bool
}

// SettingError says that the text of Settings.Names or Settings.Domain is wrong.
type SettingError struct {
	Field string // It is "Names" or "Domain".
	Err   error
}

func (e *SettingError) Error() string { return e.Field + ": " + e.Err.Error() }
func (e *SettingError) Unwrap() error { return e.Err }

var hostLike = regexp.MustCompile(`^[a-z0-9._-]+$`)

// ParseNames reads Settings.Names and Settings.Domain. An error is a *SettingError.
func ParseNames(patterns, domains string) (n Names, err error) {
	if patterns != "" && domains != "" {
		return n, &SettingError{"Domain", errors.New("it cannot be combined with patterns for names; write the trust domain into the patterns")}
	}
	for _, text := range list(domains) {
		name := strings.TrimSuffix(strings.TrimPrefix(strings.ToLower(text), scheme+"://"), "/")
		if !hostLike.MatchString(name) {
			return n, &SettingError{"Domain", fmt.Errorf("%q is not a trust domain; for spiffe://example.org/peer/a, write example.org", text)}
		}
		n.domains = append(n.domains, name)
	}
	for _, text := range list(patterns) {
		p, err := parsePattern(text)
		if err != nil {
			return n, &SettingError{"Names", fmt.Errorf("%q: %w", text, err)}
		}
		n.patterns = append(n.patterns, p)
	}
	return n, nil
}

// list returns the entries of a setting. A blank setting has an empty entry, so that it is refused.
func list(text string) []string {
	if entries := words.Split(text); entries != nil || text == "" {
		return entries
	}
	return []string{""}
}

func parsePattern(text string) (p pattern, err error) {
	p.text, p.uri = text, strings.Contains(text, ":")
	if !p.uri {
		text = strings.ToLower(text)
	}
	for _, kind := range []Kind{Peer, Program} {
		if before, after, found := strings.Cut(text, "{"+string(kind)+"}"); found {
			p.kind, p.before, p.after = kind, before, after
		}
	}
	example := p.before + "a" + p.after
	if p.kind == "" || strings.ContainsAny(example, "{}*") {
		return p, errors.New("write {peer} or {program} once, in place of the name, as in {peer}.example.org")
	}
	if u, err := url.Parse(example); p.uri && (err != nil || u.String() != example) || !p.uri && !hostLike.MatchString(example) {
		return p, errors.New("write a host name or a URI, as in {peer}.example.org or spiffe://example.org/sa/{program}")
	}
	return p, nil
}

// match returns the valid names that the pattern finds in a certificate.
func (p pattern) match(cert *x509.Certificate) (names []string) {
	for _, text := range alternatives(cert, p.uri) {
		rest, begins := strings.CutPrefix(text, p.before)
		name, ends := strings.CutSuffix(rest, p.after)
		// a.staging.example.org is not in {peer}.example.org.
		subdomain := strings.Contains(name, ".") && p.inHost()
		if begins && ends && !subdomain && (Identity{p.kind, name}).Check() == nil && !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names
}

// inHost reports whether the gap is a part of a host name, but not all of it.
func (p pattern) inHost() bool {
	if p.uri {
		return strings.Count(p.before, "/") == 2
	}
	return p.before+p.after != ""
}

// alternatives returns the URIs of a certificate, or its host names in lower case.
func alternatives(cert *x509.Certificate, uris bool) (texts []string) {
	if uris {
		for _, u := range cert.URIs {
			texts = append(texts, u.String())
		}
		return texts
	}
	for _, host := range cert.DNSNames {
		texts = append(texts, strings.ToLower(host))
	}
	return texts
}

// Of returns who a certificate is for. It does not say whether to believe it.
func (n Names) Of(cert *x509.Certificate) (Identity, error) {
	if len(n.patterns) > 0 {
		return n.byPattern(cert)
	}
	id, err := Of(cert)
	if in := domainOf(cert); err == nil && len(n.domains) > 0 && !slices.Contains(n.domains, in) {
		return Identity{}, fmt.Errorf("the certificate of %s is in the trust domain %.100q, and tls-domain allows only %s", id, in, strings.Join(n.domains, ", "))
	}
	return id, err
}

// byPattern goes by the first pattern that matches. Host certificates often have aliases, so of
// several names it takes the one that the common name has.
func (n Names) byPattern(cert *x509.Certificate) (Identity, error) {
	var texts []string
	for _, p := range n.patterns {
		names := p.match(cert)
		own := slices.IndexFunc(names, func(name string) bool {
			return strings.EqualFold(cert.Subject.CommonName, p.before+name+p.after)
		})
		switch {
		case len(names) == 1 || own >= 0:
			return Identity{p.kind, names[max(own, 0)]}, nil
		case len(names) > 1:
			return Identity{}, fmt.Errorf("the certificate %s has several names that match %s: %.200s; make one of them its common name, or narrow tls-names", nameOf(cert), p.text, strings.Join(names, ", "))
		}
		texts = append(texts, p.text)
	}
	return Identity{}, fmt.Errorf("the certificate %s is for %s, and tls-names asks for %s", nameOf(cert), subjects(cert), strings.Join(texts, " or "))
}

// subjects lists the URIs and host names of a certificate, for messages.
func subjects(cert *x509.Certificate) string {
	all := append(alternatives(cert, true), alternatives(cert, false)...)
	if len(all) == 0 {
		return "no host name and no URI (subjectAltName)"
	}
	return fmt.Sprintf("%.300q", strings.Join(all, ", "))
}

// open reports whether SPIFFE IDs of every trust domain are taken.
func (n Names) open() bool { return len(n.domains)+len(n.patterns) == 0 }

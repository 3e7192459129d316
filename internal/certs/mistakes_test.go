package certs_test

import (
	"testing"

	"github.com/conchlock/conch/internal/lab/longtest"
	"github.com/conchlock/conch/internal/lab/overlay"
)

// mistakes are ways to let in who has proven nothing.
var mistakes = []struct{ what, pkg, tests, file, old, new string }{
	{"any authority will do for a server", ".", "Handshake", "config.go", "\t\tif m.config.RootCAs != nil {\n", "\t\tif false {\n"},
	{"any authority will do for a client", ".", "Handshake", "config.go", "c.ClientCAs, c.ClientAuth = cmp.Or(c.ClientCAs, c.RootCAs), tls.RequireAndVerifyClientCert", "c.ClientCAs, c.ClientAuth = cmp.Or(c.ClientCAs, c.RootCAs), tls.RequireAnyClientCert"},
	{"a program is a peer", ".", "Handshake", "config.go", "!slices.Contains(kinds, id.Kind)", "slices.Contains(kinds, id.Kind) && false"},
	{"any peer is the one that is looked for", ".", "Handshake", "config.go", "peer != \"\" && id.Name != peer", "false"},
	{"a configuration may trust everybody", ".", "OwnConfig|OpenRefuses", "config.go", "c.RootCAs == nil && c.VerifyPeerCertificate == nil", "false"},
	{"a pair of another authority is taken", ".", "Replaced|OpenRefuses", "source.go", "r.Naming, r.Trust, ", "r.Naming, "},
	{"a certificate for another job replaces a good one", ".", "ReplacedOnlyByUsable", "source.go", "r.Trust, s.role.check(r.Identity), r.Usage)", "r.Trust)"},
	{"any trust domain passes for the pinned one", ".", "Names", "names.go", "!slices.Contains(n.domains, in)", "false"},
	{"a host of a subdomain has a name", ".", "Names", "names.go", "ends && !subdomain", "ends && (subdomain || true)"},
	{"a peer may say any name", "../transport", "Impostors", "../transport/secure.go", "id != (certs.Identity{Kind: certs.Peer, Name: string(name)})", "false"},
	{"who does not use TLS is let in", "../..", "TLSRefuses", "../transport/secure.go", "isTLS || d.certs.Optional()", "isTLS || true"},
	{"peers fall back to connections without TLS", "../..", "TLSRefuses", "../transport/dial.go", "errors.Is(err, certs.ErrPlain) && t.certs.Optional()", "errors.Is(err, certs.ErrPlain)"},
}

// TestMistakes makes every mistake and demands that a test catches it:
//
//	CONCH_TESTS=deep go test ./internal/certs -run TestMistakes -v
func TestMistakes(t *testing.T) {
	for _, m := range mistakes {
		overlay.Mistake(t, longtest.Deep(), m.what, overlay.Edit{File: m.file, Old: m.old, New: m.new}, m.tests, "2m", m.pkg)
	}
}

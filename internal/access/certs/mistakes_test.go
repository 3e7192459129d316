package certs_test

import (
	"testing"

	"github.com/conchlock/conch/internal/testkit/longtest"
	"github.com/conchlock/conch/internal/testkit/overlay"
)

// mistakes are ways to let in who has proven nothing.
var mistakes = []struct{ what, pkg, tests, in, old, new string }{
	{"any authority will do for a server", ".", "Handshake", "Source.Client", "\t\tif m.config.RootCAs != nil {\n", "\t\tif false {\n"},
	{"any authority will do for a client", ".", "Handshake", "Source.Server", "c.ClientCAs, c.ClientAuth = cmp.Or(c.ClientCAs, c.RootCAs), tls.RequireAndVerifyClientCert", "c.ClientCAs, c.ClientAuth = cmp.Or(c.ClientCAs, c.RootCAs), tls.RequireAnyClientCert"},
	{"a program is a peer", ".", "Handshake", "Source.Server", "!slices.Contains(kinds, id.Kind)", "slices.Contains(kinds, id.Kind) && false"},
	{"any peer is the one that is looked for", ".", "Handshake", "Source.Client", "peer != \"\" && id.Name != peer", "false"},
	{"a configuration may trust everybody", ".", "OwnConfig|OpenRefuses", "checkOwn", "c.RootCAs == nil && c.VerifyPeerCertificate == nil", "false"},
	{"a pair of another authority is taken", ".", "Replaced|OpenRefuses", "Source.reread", "r.Naming, r.Trust, ", "r.Naming, "},
	{"a certificate for another job replaces a good one", ".", "ReplacedOnlyByUsable", "Source.reread", "r.Trust, s.role.check(r.Identity), r.Usage)", "r.Trust)"},
	{"any trust domain passes for the pinned one", ".", "Names", "Names.Of", "!slices.Contains(n.domains, in)", "false"},
	{"a host of a subdomain has a name", ".", "Names", "pattern.match", "ends && !subdomain", "ends && (subdomain || true)"},
	{"a peer may say any name", "../../peer/transport", "Impostors", "../../peer/transport/proven", "id != (certs.Identity{Kind: certs.Peer, Name: string(name)})", "false"},
	{"who does not use TLS is let in", "../../apitest", "TLSRefuses", "../../peer/transport/door.admit", "isTLS || d.certs.Optional()", "isTLS || true"},
	{"peers fall back to connections without TLS", "../../apitest", "TLSRefuses", "../../peer/transport/Transport.connect", "errors.Is(err, certs.ErrPlain) && t.certs.Optional()", "errors.Is(err, certs.ErrPlain)"},
}

// TestMistakes makes every mistake and demands that a test catches it:
//
//	CONCH_TESTS=deep go test ./internal/access/certs -run TestMistakes -v
func TestMistakes(t *testing.T) {
	for _, m := range mistakes {
		overlay.Mistake(t, longtest.Deep(), m.what, overlay.Edit{In: m.in, Old: m.old, New: m.new}, m.tests, "2m", m.pkg)
	}
}

package certs_test

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"log/slog"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/conchlock/conch/internal/access/certs"
	ct "github.com/conchlock/conch/internal/testkit/certstest"
)

const idOfA = "spiffe://example.org/peer/a"

// peerA is the job of peer a in a cluster.
var peerA = certs.Role{Peer: "a", Serves: true, Dials: true}

// trusted returns a directory whose ca.pem has these authorities.
func trusted(t *testing.T, roots ...*ct.Cert) string {
	t.Helper()
	dir := t.TempDir()
	ct.Write(t, filepath.Join(dir, "ca.pem"), []byte(ct.PEM(roots...)))
	return dir
}

func TestNames(t *testing.T) {
	root := ct.Root(t, "root")
	const hosts, accounts = "{peer}.example.org", "spiffe://example.org/ns/jobs/sa/{program}"
	for _, c := range []struct{ patterns, domain, has, want string }{
		{"", "", "spiffe://staging/team/program/ci", "program ci"},
		{"", "prod", "spiffe://prod/program/ci", "program ci"},
		{"", "old, spiffe://Prod/", "spiffe://prod/program/ci", "program ci"},
		{"", "prod", "spiffe://staging/program/ci", `the certificate of program ci is in the trust domain "staging"`},
		{"", "prod", "spiffe://prod.evil/program/ci", "tls-domain allows only prod"},
		{"", "", "a.example.org", "unless tls-names says where the name is"},
		{"", "", "spiffe://example.org/ns/jobs/sa/ci", "unless tls-names says where the name is"},
		{hosts, "", "A.Example.org", "peer a"},
		{hosts, "", "a.staging.example.org", "tls-names asks for " + hosts},
		{hosts, "", "a.example.org.evil", "tls-names asks for " + hosts},
		{hosts, "", "*.example.org", "tls-names asks for " + hosts},
		{hosts, "", idOfA, "tls-names asks for " + hosts},
		{hosts, "", "b.example.org a.example.org", "peer b"},
		{hosts, "", "web a.example.org b.example.org", "make one of them its common name"},
		{"{peer}", "", "a.example.org", "peer a.example.org"},
		{"job-{program}.example.org," + hosts, "", "job-ci.example.org", "program ci"},
		{hosts + ", " + accounts, "", "spiffe://example.org/ns/jobs/sa/ci.v2", "program ci.v2"},
		{accounts, "", "spiffe://example.org/ns/jobs/sa/x/ci", "tls-names asks for " + accounts},
		{accounts, "", "spiffe://example.org/ns/test/sa/ci", "tls-names asks for " + accounts},
		{"spiffe://{peer}.example.org/conch", "", "spiffe://a.test.example.org/conch", "/conch\", and tls-names asks for spiffe://{peer}.example.org/conch"},
	} {
		names, err := certs.ParseNames(c.patterns, c.domain)
		if err != nil {
			t.Fatal(err)
		}
		id, err := names.Of(root.Sign(t, c.has).Certificate)
		if err == nil && id.String() != c.want || err != nil && (len(strings.Fields(c.want)) == 2 || !strings.Contains(err.Error(), c.want)) {
			t.Errorf("%+v: %v, %v", c, id, err)
		}
	}
	for _, wrong := range [][2]string{
		{"*.example.org", ""}, {"{name}.example.org", ""}, {"{peer}.{program}", ""}, {"{peer}.{peer}", ""}, {hosts + ",", ""},
		{"{peer} .example.org", ""}, {"", idOfA}, {"", ","}, {hosts, "prod"},
	} {
		if _, err := certs.ParseNames(wrong[0], wrong[1]); !errors.As(err, new(*certs.SettingError)) {
			t.Errorf("%q: %v", wrong, err)
		}
	}
}

// Another trust domain is let in with one warning, unless the domains are pinned.
func TestOtherDomain(t *testing.T) {
	root := ct.Root(t, "root")
	dir := trusted(t, root)
	a := ct.Install(t, filepath.Join(dir, "a.pem"), root.Sign(t, "spiffe://prod/peer/a"))
	ours := open(t, ct.Install(t, filepath.Join(dir, "ours.pem"), root.Sign(t, "spiffe://prod/program/ci")))
	theirs := open(t, ct.Install(t, filepath.Join(dir, "theirs.pem"), root.Sign(t, "spiffe://staging/program/ci")))
	for _, c := range []struct {
		domain, refusal string
		warnings        int
	}{{"", "", 1}, {"prod", `trust domain "staging"`, 0}, {"prod,staging", "", 0}} {
		var log bytes.Buffer
		server, err := certs.OpenAs(peerA, certs.Settings{Cert: a, Domain: c.domain}, slog.New(slog.NewTextHandler(&log, nil)))
		if err != nil {
			t.Fatal(err)
		}
		for range 2 {
			check(t, "production", errors.Join(connect(t, ours, server, "a", certs.Program)), "")
			_, atServer := connect(t, theirs, server, "a", certs.Program)
			check(t, "the server", atServer, c.refusal)
		}
		if text := log.String(); strings.Count(text, "\n") != c.warnings || strings.Count(text, "domain=staging") != c.warnings {
			t.Errorf("with %q the log says %q", c.domain, text)
		}
	}
}

// A certificate ends with the first one of its chain, on both sides of a connection.
func TestEndOfChain(t *testing.T) {
	root, brief := ct.Root(t, "root"), ct.Root(t, "brief", ct.Ends(time.Hour))
	middle := root.Sign(t, "middle", ct.IsCA, ct.Ends(2*time.Hour))
	renewed := root.SignKey(t, middle.Key, "middle", ct.IsCA, ct.Ends(3*time.Hour))
	expired := root.SignKey(t, middle.Key, "middle", ct.IsCA, ct.Ends(-time.Hour))
	leaf, short := middle.Sign(t, idOfA), middle.Sign(t, idOfA, ct.Ends(time.Minute))
	for name, c := range map[string]struct {
		chain []*ct.Cert
		first *ct.Cert
	}{
		"the leaf":             {[]*ct.Cert{short, middle}, short},
		"an intermediate":      {[]*ct.Cert{leaf, middle}, middle},
		"the root":             {[]*ct.Cert{brief.Sign(t, idOfA)}, brief},
		"the longest of three": {[]*ct.Cert{leaf, expired, renewed, middle}, renewed},
	} {
		path := ct.Install(t, filepath.Join(trusted(t, root, brief), "a.pem"), c.chain...)
		pair, err := tls.LoadX509KeyPair(path, certs.KeyFile(path))
		if err != nil {
			t.Fatal(err)
		}
		roots := x509.NewCertPool()
		roots.AppendCertsFromPEM([]byte(ct.PEM(root, brief)))
		shown, err := certs.ReadCertificates(path)
		if err != nil {
			t.Fatal(err)
		}
		for _, settings := range []certs.Settings{{Cert: path}, {Config: &tls.Config{Certificates: []tls.Certificate{pair}, RootCAs: roots}}} {
			s, err := certs.OpenAs(peerA, settings, nil)
			if err != nil {
				t.Fatal(err)
			}
			own, err := s.OwnFirstToEnd()
			if err != nil {
				t.Fatal(err)
			}
			if other := s.FirstToEnd(shown); !own.NotAfter.Equal(c.first.NotAfter) || !other.NotAfter.Equal(c.first.NotAfter) {
				t.Errorf("%s: it ends at %s, and for others at %s; want %s", name, own.NotAfter, other.NotAfter, c.first.NotAfter)
			}
		}
	}
	s := open(t, ct.Install(t, filepath.Join(trusted(t, root), "a.pem"), leaf, expired))
	check(t, "a source with an expired authority", s.Flaw(time.Now()), `the authority "middle" expired at`)
}

// Files that could not do the job of those in use never replace them.
func TestReplacedOnlyByUsable(t *testing.T) {
	root := ct.Root(t, "root")
	expired, servers := root.Sign(t, "old", ct.IsCA, ct.Ends(-time.Hour)), root.Sign(t, "web", ct.IsCA, ct.Only(x509.ExtKeyUsageServerAuth))
	dir, good := trusted(t, root), root.Sign(t, idOfA)
	path := ct.Install(t, filepath.Join(dir, "a.pem"), good)
	var log bytes.Buffer
	a, err := certs.OpenAs(peerA, certs.Settings{Cert: path, Domain: "example.org"}, slog.New(slog.NewTextHandler(&log, nil)))
	if err != nil {
		t.Fatal(err)
	}
	kept := func(want string) {
		t.Helper()
		log.Reset()
		if leaf, err := a.Leaf(); err != nil || !leaf.Equal(good.Certificate) || !strings.Contains(log.String(), want) {
			t.Errorf("%s: the certificate was replaced, or the log does not say why not: %v, %s", want, err, &log)
		}
	}
	for want, chain := range map[string][]*ct.Cert{
		"is for peer b":           {root.Sign(t, "spiffe://example.org/peer/b")},
		"is for program a":        {root.Sign(t, "spiffe://example.org/program/a")},
		"is in the trust domain":  {root.Sign(t, "spiffe://staging/peer/a")},
		"usage serverAuth":        {root.Sign(t, idOfA, ct.Only(x509.ExtKeyUsageClientAuth))},
		"usage clientAuth":        {servers.Sign(t, idOfA), servers},
		"expired at":              {expired.Sign(t, idOfA), expired},
		"put all intermediate on": {servers.Sign(t, idOfA)},
	} {
		ct.Install(t, path, chain...)
		kept(want)
	}
	ct.Install(t, path, root.Sign(t, idOfA))
	ct.Write(t, filepath.Join(dir, "ca.pem"), []byte(ct.PEM(root)+ct.PEM(servers)[:100]))
	kept("ca.pem is cut short")
}

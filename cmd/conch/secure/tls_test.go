package secure

import (
	"crypto/x509"
	"encoding/json"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/conchlock/conch/cmd/conch/conchtest"
	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/internal/access/certs"
	"github.com/conchlock/conch/internal/testkit/certstest"
	"github.com/conchlock/conch/internal/testkit/system"
)

// runTLS runs a line of conch tls in a directory, which DIR stands for.
func runTLS(t *testing.T, dir, line string) (code int, stdout, stderr string) {
	t.Helper()
	return conchtest.Run(t, TLS(), strings.Fields(strings.ReplaceAll(line, "DIR", dir))...)
}

// From nothing to certificates that can be used.
func TestIssue(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "new")
	for _, line := range []string{"init --dir DIR", "issue a b --dir DIR", "issue Billing --program --host localhost,10.0.0.9 --dir DIR"} {
		if code, stdout, stderr := runTLS(t, dir, line); code != exit.OK || stdout == "" {
			t.Fatalf("conch tls %s: exit %d, %s", line, code, stderr)
		}
	}
	for _, name := range []string{"a", "b", "Billing"} {
		if _, err := certs.Open(certs.Settings{Cert: filepath.Join(dir, name+".pem")}, nil); err != nil {
			t.Error(err)
		}
	}
	code, stdout, stderr := runTLS(t, dir, "show DIR/a.pem DIR/Billing.pem DIR/ca.pem DIR/ca-key.pem")
	if code != exit.OK {
		t.Errorf("exit %d, %s", code, stderr)
	}
	for _, want := range []string{"peer a\n", "program Billing\n", "localhost, 10.0.0.9\n", "a-key.pem fits\n", "which " + filepath.Join(dir, "ca.pem") + " has\n", "a private key"} {
		if !strings.Contains(stdout, want) {
			t.Errorf("show does not say %q:\n%s", want, stdout)
		}
	}
	if runtime.GOOS == "windows" {
		return
	}
	for _, name := range []string{"ca", "a", "Billing"} {
		info, err := os.Stat(filepath.Join(dir, name+"-key.pem"))
		if err != nil || info.Mode().Perm() != 0o600 {
			t.Errorf("the key of %s: mode %v, %v", name, info.Mode(), err)
		}
	}
}

// With --json, each file has a line, and a check that fails is named.
func TestShowJSON(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	for _, line := range []string{"init --dir DIR", "issue a b --dir DIR"} {
		if code, _, stderr := runTLS(t, dir, line); code != exit.OK {
			t.Fatal(stderr)
		}
	}
	code, stdout, stderr := runTLS(t, dir, "show DIR/a.pem DIR/b.pem --key DIR/a-key.pem --json")
	var failed []string
	for line := range strings.Lines(stdout) {
		var got table
		if err := json.Unmarshal([]byte(line), &got); err != nil || got.Until.IsZero() || got.Fits != (filepath.Base(got.File) == "a.pem") {
			t.Errorf("%v: %s", err, line)
		}
		for _, r := range got.Checks {
			if !r.OK {
				failed = append(failed, filepath.Base(got.File)+" "+r.Name)
			}
		}
	}
	if code != exit.False || strings.Join(failed, ",") != "b.pem key" {
		t.Errorf("exit %d, and %q fail: %s%s", code, failed, stdout, stderr)
	}
}

// What is there stays, unless it is to be renewed; then it is for the same name.
func TestRenew(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	runTLS(t, dir, "init --dir DIR")
	runTLS(t, dir, "issue a --host web1 --dir DIR")
	runTLS(t, dir, "issue billing --program --dir DIR")
	read := func(name string) string {
		text, err := os.ReadFile(filepath.Join(dir, name))
		if err != nil {
			t.Fatal(err)
		}
		return string(text)
	}
	ca, a := read("ca.pem")+read("ca-key.pem"), read("a.pem")+read("a-key.pem")
	for line, want := range map[string]string{
		"init --dir DIR":                      "exists, and is left as it is; to replace an authority",
		"issue b a --dir DIR":                 "a-key.pem exists, and is left as it is; --renew replaces it",
		"issue a --renew --program --dir DIR": "a.pem is not replaced: it is for peer a",
		"issue ca --renew --dir DIR":          "ca.pem is not replaced",
	} {
		if code, _, stderr := runTLS(t, dir, line); code != exit.False || !strings.Contains(stderr, want) {
			t.Errorf("conch tls %s: exit %d, %q; want %q", line, code, stderr, want)
		}
	}
	if read("ca.pem")+read("ca-key.pem") != ca || read("a.pem")+read("a-key.pem") != a {
		t.Error("a file was overwritten")
	}
	code, stdout, stderr := runTLS(t, dir, "issue a billing --renew --dir DIR")
	if code != exit.OK || read("a.pem")+read("a-key.pem") == a || !strings.Contains(stdout, "program billing") {
		t.Errorf("exit %d, %s%s", code, stdout, stderr)
	}
	if _, stdout, _ := runTLS(t, dir, "show DIR/a.pem"); !strings.Contains(stdout, "web1") || !strings.Contains(stdout, "fits") {
		t.Errorf("the new certificate is another one:\n%s", stdout)
	}
}

// Show finds what is of no use.
func TestShowRefuses(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	authority := certstest.New(t, dir)
	authority.Issue(t, certs.Identity{Kind: certs.Peer, Name: "old"}, time.Now().Add(-48*time.Hour), time.Now().Add(-24*time.Hour))
	authority.Peer(t, "a")
	certstest.Write(t, filepath.Join(dir, "a-key.pem"), []byte("no key"))
	certstest.Write(t, filepath.Join(dir, "note.txt"), []byte("buy milk"))
	for line, want := range map[string]string{
		"show DIR/old.pem":  "expired at",
		"show DIR/a.pem":    "a-key.pem has no PEM data, and no private key",
		"show DIR/note.txt": "note.txt has no PEM data, and no certificate",
		"show DIR/none.pem": system.NoFile(),
	} {
		if code, stdout, stderr := runTLS(t, dir, line); code != exit.False || !strings.Contains(stdout+stderr, want) {
			t.Errorf("conch tls %s: exit %d, %s%s; want %q", line, code, stdout, stderr, want)
		}
	}
	for line, want := range map[string]string{
		"": "use conch tls init", "init --days 0": "--days 0", "issue A --dir DIR": `peer name "A"`, "issue a --days -1": "--days -1",
		"issue .x --program --dir DIR": "is not a valid name for a program",
	} {
		if code, _, stderr := runTLS(t, dir, line); code != exit.Misused || !strings.Contains(stderr, want) {
			t.Errorf("conch tls %s: exit %d, %s; want %q", line, code, stderr, want)
		}
	}
}

// Show passes what a peer takes, and says when a chain ends.
func TestShowOfCompany(t *testing.T) {
	t.Parallel()
	dir, root := t.TempDir(), certstest.Root(t, "root")
	middle := root.Sign(t, "middle", certstest.IsCA, certstest.Ends(330*time.Minute))
	leaf := middle.Sign(t, "spiffe://prod/peer/a a.example.org")
	certstest.Install(t, filepath.Join(dir, "a.pem"), leaf, middle)
	certstest.Install(t, filepath.Join(dir, "web.pem"), root.Sign(t, "spiffe://prod/peer/a", certstest.Only(x509.ExtKeyUsageServerAuth)))
	for name, text := range map[string]string{
		"ca.pem": certstest.PEM(root), "back.pem": "\ufeff" + certstest.PEM(root, middle, leaf) + leaf.KeyPEM(t),
		"cut.pem": certstest.PEM(root) + certstest.PEM(middle)[:100], "bare.pem": certstest.PEM(leaf, middle),
	} {
		certstest.Write(t, filepath.Join(dir, name), []byte(text))
	}
	for _, c := range []struct {
		args, want string
		code       int
	}{
		{"DIR/a.pem", `another 5 hours; then its authority "middle" ends`, exit.OK},
		{"DIR/back.pem", "back.pem fits", exit.OK},
		{"DIR/bare.pem", "not checked", exit.OK},
		{"DIR/bare.pem --key DIR/none", system.NoFile(), exit.False},
		{"DIR/a.pem --names {program}.example.org", "program a", exit.OK},
		{"DIR/a.pem --domain staging", "allows only staging", exit.False},
		{"DIR/a.pem --names *.example.org", "--names: ", exit.Misused},
		{"DIR/web.pem", "clientAuth", exit.False},
		{"DIR/cut.pem", "cut short", exit.False},
	} {
		if code, stdout, stderr := runTLS(t, dir, "show "+c.args); code != c.code || !strings.Contains(stdout+stderr, c.want) {
			t.Errorf("show %s: exit %d, %s%s; want %d, %q", c.args, code, stdout, stderr, c.code, c.want)
		}
	}
}

// A renewed certificate stays in its trust domain, and one that is of no use is not written.
func TestRenewOnlyByUsable(t *testing.T) {
	t.Parallel()
	for want, root := range map[string]*certstest.Cert{
		"":           certstest.Root(t, "root"),
		"expired at": certstest.Root(t, "root", certstest.Ends(-time.Minute)),
		"clientAuth": certstest.Root(t, "root", certstest.Only(x509.ExtKeyUsageServerAuth)),
	} {
		dir, old := t.TempDir(), root.Sign(t, "spiffe://prod/peer/a")
		certstest.Install(t, filepath.Join(dir, "ca.pem"), root)
		path := certstest.Install(t, filepath.Join(dir, "a.pem"), old)
		code, _, stderr := runTLS(t, dir, "issue a --renew --days 9 --dir DIR")
		now, err := certs.ReadCertificates(path)
		if err != nil {
			t.Fatal(err)
		}
		if refused := want != ""; (code != exit.OK) != refused || now[0].Equal(old.Certificate) != refused || !strings.Contains(stderr, want) {
			t.Errorf("exit %d, %s; want %q", code, stderr, want)
		}
		if id := now[0].URIs[0].String(); id != "spiffe://prod/peer/a" {
			t.Errorf("the certificate is for %s now", id)
		}
	}
}

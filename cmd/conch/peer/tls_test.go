package peer

import (
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/conchlock/conch/cmd/conch/conchtest"
	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/internal/testkit/certstest"
)

// conch config check judges certificates, rules and addresses as this peer would use them.
func TestCheckAsThePeer(t *testing.T) {
	t.Parallel()
	dir, root := t.TempDir(), certstest.Root(t, "root")
	certstest.Write(t, filepath.Join(dir, "ca.pem"), []byte(certstest.PEM(root)))
	certstest.Write(t, filepath.Join(dir, "rules.toml"), []byte("[[rule]]\nwho = 'program:ci'\nlocks = '*'\nmay = 'take'\n"))
	certstest.Install(t, filepath.Join(dir, "host.pem"), root.Sign(t, "a.example.org"))
	certstest.Install(t, filepath.Join(dir, "old.pem"), root.Sign(t, "spiffe://prod/peer/a", certstest.Ends(-time.Hour)))
	const host = "tls-cert = 'DIR/host.pem'\ntls-names = '{peer}.example.org'\n"
	for _, c := range []struct {
		keys, said string
		code       int
	}{
		{host + "serve = ':7420'\nrules = 'DIR/rules.toml'", "", exit.OK},
		{host + "rules = 'DIR/rules.toml'", `"program:ci" matches nobody`, exit.OK},
		{host + "serve = ':99999'", "a.toml: serve: ", exit.Misused},
		{"listen = '127.0.0.1:99999'", "a.toml: listen: ", exit.Misused},
		{"listen = ':7400'", "systemctl edit conch", exit.Misused},
		{"listen = ':7400'\nplain-text = false", "a.toml: plain-text: ", exit.Misused},
		{"listen = ':7400'\nplain-text = true", "", exit.OK},
		{host + "plain-text = true", "has no effect with", exit.OK},
		{"dir = 'DIR/ca.pem'", "is not a directory", exit.Misused},
		{"socket = '/" + strings.Repeat("x", 200) + "'", "choose a shorter one", exit.Misused},
		{"tls-cert = 'DIR/host.pem'", "unless tls-names says", exit.Misused},
		{"tls-cert = 'DIR/host.pem'\ntls-names = '*.example.org'", "a.toml: tls-names: ", exit.Misused},
		{"tls-cert = 'DIR/old.pem'", "a.toml: tls-cert: the certificate of peer a expired at", exit.Misused},
		{"tls-cert = 'DIR/old.pem'\ntls-domain = 'staging'", "allows only staging", exit.Misused},
	} {
		path := filepath.Join(dir, "a.toml")
		certstest.Write(t, path, []byte("name = 'a'\npeer = ['a=127.0.0.1:1']\n"+strings.ReplaceAll(c.keys, "DIR", dir)))
		code, _, said := conchtest.Run(t, ConfigCommand(), "check", path)
		if code != c.code || !strings.Contains(said, c.said) || c.said == "" && said != "" {
			t.Errorf("%s\nexit %d, %s; want %d, %q", c.keys, code, said, c.code, c.said)
		}
	}
}

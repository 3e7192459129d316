package peer

import (
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/internal/access/certs"
	"github.com/conchlock/conch/internal/testkit/certstest"
)

// A web page whose name was made to lead to this machine reads nothing; what is no page, and
// asks for the machine by its name, does.
func TestAdminHost(t *testing.T) {
	t.Parallel()
	url, _ := adminPeer(t, conch.Peers{"a": threePeers(t)["a"]})
	machine, err := os.Hostname()
	if err != nil {
		t.Fatal(err)
	}
	for host, code := range map[string]int{
		"localhost": 200, "127.0.0.1:7430": 200, "[::1]:1": 200, machine + ":7430": 200,
		"evil.example": 403, "evil.example:7430": 403, "127.0.0.1.evil.example": 403, "10.0.0.1": 403,
	} {
		for _, path := range []string{"/metrics", "/debug/pprof/", "/ui/"} {
			r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, url+path, nil)
			if err != nil {
				t.Fatal(err)
			}
			r.Host = host
			answer, err := http.DefaultClient.Do(r)
			if err != nil {
				t.Fatal(err)
			}
			answer.Body.Close()
			if answer.StatusCode != code {
				t.Errorf("%s of %s: %s, want %d", path, host, answer.Status, code)
			}
		}
	}
}

// With certificates and rules, metrics are for who may see all locks, and profiles for who may
// end all holds; whether the peer lives everybody may know.
func TestAdminRules(t *testing.T) {
	t.Parallel()
	authority := certstest.New(t, t.TempDir())
	rules := filepath.Join(authority.Dir, "rules.toml")
	text := "[[rule]]\nwho = \"program:seer\"\nlocks = \"*\"\nmay = \"see\"\n\n[[rule]]\nwho = \"program:operator\"\nlocks = \"*\"\nmay = \"end\"\n\n[[rule]]\nwho = \"program:job\"\nlocks = \"x*\"\nmay = \"end\"\n"
	if err := os.WriteFile(rules, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	peers := threePeers(t)
	cert := authority.Peer(t, "a") // Windows cannot replace the file while the first peer reads it.
	ruled, _ := adminPeer(t, conch.Peers{"a": peers["a"]}, "--tls-cert", cert, "--rules", rules)
	open, _ := adminPeer(t, conch.Peers{"a": peers["b"]}, "--tls-cert", cert)
	paths := []string{"/healthz", "/readyz", "/metrics", "/ui/", "/debug/pprof/", "/ui/api/holds?source=0&name=x"}
	for who, want := range map[string]struct{ ruled, open string }{
		"seer": {"yyyy-y", "yyyyyy"}, "operator": {"yyyyyy", "yyyyyy"}, "job": {"yy----", "yyyyyy"}, "nobody": {"yy----", "yy----"}, "plain": {"yy----", "yyyyy-"},
	} {
		client, plain := &http.Transport{}, who == "plain"
		if !plain {
			source, err := certs.Open(certs.Settings{Cert: authority.Program(t, who)}, nil)
			if err != nil {
				t.Fatal(err)
			}
			client.TLSClientConfig = source.Client("a", "http/1.1")
			if who == "nobody" {
				client.TLSClientConfig.GetClientCertificate = nil
			}
		}
		defer client.CloseIdleConnections()
		for url, want := range map[string]string{ruled: want.ruled, open: want.open} {
			if !plain {
				url = strings.Replace(url, "http", "https", 1)
			}
			got := ""
			for _, path := range paths {
				answer, err := (&http.Client{Transport: client}).Get(url + path)
				if err != nil {
					t.Fatalf("%s: %v", who, err)
				}
				text, err := io.ReadAll(answer.Body)
				answer.Body.Close()
				if err != nil {
					t.Fatalf("%s: %v", who, err)
				}
				switch code := answer.StatusCode; {
				case code == http.StatusForbidden, strings.Contains(string(text), "has no client certificate"):
					got += "-"
				case code == http.StatusOK, code == http.StatusServiceUnavailable: // it may not be ready yet
					got += "y"
				default:
					t.Errorf("%s%s: %s", url, path, answer.Status)
				}
			}
			if got != want {
				t.Errorf("%s at %s: %q gives %s, want %s", who, url, paths, got, want)
			}
		}
	}
}

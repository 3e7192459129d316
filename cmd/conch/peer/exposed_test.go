package peer

import (
	"bufio"
	"context"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/client"
	"github.com/conchlock/conch/cmd/conch/conchtest"
	"github.com/conchlock/conch/internal/access/certs"
	"github.com/conchlock/conch/internal/peer/state"
	"github.com/conchlock/conch/internal/testkit/certstest"
	"github.com/conchlock/conch/internal/testkit/child"
	"github.com/conchlock/conch/internal/testkit/longtest"
)

// writeRules writes a file that gives all rights to somebody.
func writeRules(t *testing.T, path, who string) {
	t.Helper()
	if err := os.WriteFile(path, []byte("[[rule]]\nwho = \""+who+"\"\nlocks = \"*\"\nmay = \"end\"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
}

func TestPageStreamEndsWithItsRight(t *testing.T) {
	t.Parallel()
	rules := filepath.Join(t.TempDir(), "rules.toml")
	writeRules(t, rules, "anyone")
	url, _ := adminPeer(t, conch.Peers{"a": threePeers(t)["a"]}, "--rules", rules)
	answer, err := (&http.Client{Timeout: time.Minute}).Get(url + "/ui/api/live")
	if err != nil {
		t.Fatal(err)
	}
	defer answer.Body.Close()
	stream := bufio.NewReader(answer.Body)
	if line, err := stream.ReadString('\n'); !strings.HasPrefix(line, "data: ") {
		t.Fatalf("the stream begins with %q: %v", line, err)
	}
	writeRules(t, rules, "program:other")
	if _, err := io.Copy(io.Discard, stream); err != nil {
		t.Errorf("the peer has not ended the stream: %v", err)
	}
}

func TestWarningsAboutMissingProtection(t *testing.T) {
	t.Parallel()
	ca := certstest.New(t, t.TempDir())
	cert, rules := ca.Peer(t, "a"), filepath.Join(ca.Dir, "rules.toml")
	writeRules(t, rules, "anyone")
	const bypass, peers, optional, admin, gossip = "rules can be bypassed", "peer uses plain text", "still accepts plain text", "--admin serves plain text", "give all peers a keyring"
	const local, exposed = "--listen 127.0.0.1:0 --admin 127.0.0.1:0 ", "--listen :0 --admin :0 "
	free := threePeers(t)
	fixed, serf := "--peer a="+free["a"]+" ", "--voters a --serf-advertise "+free["b"]+" --serf-addr "
	for flags, want := range map[string]string{
		fixed + local:                                                    "",
		fixed + local + "--rules RULES":                                  bypass,
		fixed + exposed + "--plain-text":                                 peers + admin,
		fixed + exposed + "--rules RULES --tls-cert CERT":                "",
		fixed + exposed + "--rules RULES --tls-cert CERT --tls-optional": bypass + optional + admin,
		local + serf + "127.0.0.1:0":                                     "",
		local + serf + "0.0.0.0:0":                                       gossip,
	} {
		args := strings.Fields("peer --name a --socket none --log-level warn " + flags)
		for i := range args {
			args[i] = strings.NewReplacer("RULES", rules, "CERT", cert).Replace(args[i])
		}
		ctx, cancel := context.WithCancel(t.Context())
		out, done := &child.Output{}, make(chan int, 1)
		go func() { done <- run(ctx, args, strings.NewReader(""), out, out) }()
		conchtest.Wait(t, "the start", func() bool {
			said := out.String() // The gossip warns from a goroutine of its own.
			return len(done) > 0 || strings.Contains(said, "serves metrics") && (want != gossip || strings.Contains(said, gossip))
		})
		cancel()
		if code := <-done; code != 0 {
			t.Errorf("%s: exit %d: %s", flags, code, out)
		}
		for _, warning := range []string{bypass, peers, optional, admin, gossip} {
			if strings.Contains(out.String(), warning) != strings.Contains(want, warning) {
				t.Errorf("%s: the warning %q is wrong or missing: %s", flags, warning, out)
			}
		}
	}
}

func TestAdminRefusesARemovedPeer(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	ca, free := certstest.New(t, t.TempDir()), threePeers(t)
	dir, own := t.TempDir(), ca.Peer(t, "a")
	if err := state.Found(dir, "a", time.Now()); err != nil {
		t.Fatal(err)
	}
	url, _ := adminPeer(t, conch.Peers{"a": free["a"], "b": free["b"]}, "--voters", "a", "--managed", "--dir", dir, "--ttl", "1s", "--tls-cert", own, "--serve", free["c"])
	source, err := certs.Open(certs.Settings{Cert: ca.Peer(t, "b")}, nil)
	if err != nil {
		t.Fatal(err)
	}
	asB := &http.Client{Transport: &http.Transport{TLSClientConfig: source.Client("a", "http/1.1")}}
	defer asB.CloseIdleConnections()
	want := func(code int) {
		t.Helper()
		answer, err := asB.Get(strings.Replace(url, "http", "https", 1) + "/ui/")
		if err != nil {
			t.Fatal(err)
		}
		defer answer.Body.Close()
		if answer.StatusCode != code {
			t.Errorf("got %s, want %d", answer.Status, code)
		}
	}
	want(http.StatusOK)
	operator, err := client.Dial(t.Context(), client.Config{Addr: free["c"], TLS: conch.TLS{Cert: own}})
	if err != nil {
		t.Fatal(err)
	}
	defer operator.Close()
	if _, err := operator.ChangeVoters(t.Context(), conch.Change{Remove: "b"}, conch.Request{By: "test"}, nil); err != nil {
		t.Fatal(err)
	}
	want(http.StatusForbidden)
}

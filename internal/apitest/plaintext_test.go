package apitest

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/discovery/serf"
	"github.com/conchlock/conch/internal/testkit/certstest"
)

func refusesPlainText(err error) bool {
	wrong, ok := errors.AsType[*conch.ConfigError](err)
	return ok && wrong.Field == "PlainText"
}

func TestPlainTextNeedsConsent(t *testing.T) {
	cert := certstest.New(t, t.TempDir()).Peer(t, "a")
	at := func(addr string) conch.Peers { return conch.Peers{"a": addr} }
	for name, c := range map[string]struct {
		cfg      conch.Config
		variable string
		refused  bool
	}{
		"loopback":               {cfg: conch.Config{Peers: at("127.0.0.2:7400")}},
		"loopback of IPv6":       {cfg: conch.Config{Peers: at("[::1]:7400")}},
		"localhost":              {cfg: conch.Config{Peers: at("LocalHost:7400")}},
		"behind a local proxy":   {cfg: conch.Config{Peers: at("192.0.2.1:7400"), Listen: "127.0.0.1:7400"}},
		"a network":              {cfg: conch.Config{Peers: at("192.0.2.1:7400")}, refused: true},
		"a host name":            {cfg: conch.Config{Peers: at("a.example.org:7400")}, refused: true},
		"all addresses":          {cfg: conch.Config{Peers: at("127.0.0.1:7400"), Listen: ":7400"}, refused: true},
		"the default of Serf":    {cfg: conch.Config{Discovery: serf.Source{}, Voters: []string{"a"}}, refused: true},
		"a certificate":          {cfg: conch.Config{Peers: at("192.0.2.1:7400"), TLS: conch.TLS{Cert: cert}}},
		"an optional one":        {cfg: conch.Config{Peers: at("192.0.2.1:7400"), TLS: conch.TLS{Cert: cert, Optional: true}}},
		"the field":              {cfg: conch.Config{Peers: at("192.0.2.1:7400"), PlainText: true}},
		"the variable":           {cfg: conch.Config{Peers: at("192.0.2.1:7400")}, variable: "1"},
		"the variable is off":    {cfg: conch.Config{Peers: at("192.0.2.1:7400")}, variable: "0", refused: true},
		"the variable is a word": {cfg: conch.Config{Peers: at("192.0.2.1:7400")}, variable: "no", refused: true},
	} {
		t.Setenv("CONCH_PLAIN_TEXT", c.variable)
		c.cfg.Name = "a"
		err := c.cfg.Check()
		if c.refused && !refusesPlainText(err) {
			t.Errorf("%s: got %v, want a refusal of plain text", name, err)
		}
		if !c.refused && err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}

	optionalAlone := conch.Config{Name: "a", Peers: at("192.0.2.1:7400"), TLS: conch.TLS{Optional: true}}
	if optionalAlone.Check() == nil {
		t.Error("TLS.Optional without a certificate allows plain text")
	}
}

func TestPlainTextIsRefusedAtEveryStart(t *testing.T) {
	t.Setenv("CONCH_PLAIN_TEXT", "yes")
	cfg := conch.Config{Name: "a", Peers: conch.Peers{"a": "127.0.0.1:7400"}, Dir: filepath.Join(t.TempDir(), "a")}
	start := func(listen string) error {
		cfg.Listen = listen
		peer, err := conch.Join(t.Context(), cfg)
		if err != nil {
			return err
		}
		return peer.Close()
	}

	err := start("192.0.2.1:7400")
	if !refusesPlainText(err) {
		t.Fatalf("a new peer: %v", err)
	}
	for _, advice := range []string{`CONCH_PLAIN_TEXT=1 (it is "yes" now)`, "systemctl edit conch", "127.0.0.1:7400"} {
		if !strings.Contains(err.Error(), advice) {
			t.Errorf("the refusal lacks %q: %v", advice, err)
		}
	}
	if _, err := os.Stat(cfg.Dir); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("the refused peer has made its directory: %v", err)
	}

	if err := start("127.0.0.1:0"); err != nil {
		t.Fatal(err)
	}
	if err := start("192.0.2.1:7400"); !refusesPlainText(err) {
		t.Errorf("a peer that has run in its directory: %v", err)
	}
}

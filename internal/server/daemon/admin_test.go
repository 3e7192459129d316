package daemon

import (
	"errors"
	"strings"
	"testing"

	"github.com/conchlock/conch"
)

func TestPlainAdminNeedsConsent(t *testing.T) {
	for name, c := range map[string]struct {
		cfg      Config
		variable string
		refused  bool
	}{
		"loopback":               {cfg: Config{Admin: "127.0.0.1:7430"}},
		"loopback of IPv6":       {cfg: Config{Admin: "[::1]:7430"}},
		"localhost":              {cfg: Config{Admin: "localhost:7430"}},
		"all addresses":          {cfg: Config{Admin: ":7430"}, refused: true},
		"a network":              {cfg: Config{Admin: "192.0.2.1:7430"}, refused: true},
		"a host name":            {cfg: Config{Admin: "a.example.org:7430"}, refused: true},
		"a member":               {cfg: Config{Admin: ":7430", Member: true}},
		"a certificate":          {cfg: Config{Admin: ":7430", Peer: conch.Config{TLS: conch.TLS{Cert: "a.pem"}}}},
		"the field":              {cfg: Config{Admin: ":7430", Peer: conch.Config{PlainText: true}}},
		"the variable":           {cfg: Config{Admin: ":7430"}, variable: "1"},
		"the variable is off":    {cfg: Config{Admin: ":7430"}, variable: "0", refused: true},
		"the variable is a word": {cfg: Config{Admin: ":7430"}, variable: "yes", refused: true},
	} {
		t.Setenv("CONCH_PLAIN_TEXT", c.variable)
		err := c.cfg.Check()

		wrong, ok := errors.AsType[*conch.ConfigError](err)
		refused := ok && wrong.Field == "Admin" && strings.Contains(err.Error(), "CONCH_PLAIN_TEXT=1")
		if refused != c.refused || (!refused && err != nil) {
			t.Errorf("%s: got %v, want a refusal: %t", name, err, c.refused)
		}
	}
}

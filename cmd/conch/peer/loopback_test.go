package peer

import (
	"context"
	"errors"
	"net/netip"
	"strings"
	"testing"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/discovery"
	"github.com/conchlock/conch/discovery/serf"
	"github.com/conchlock/conch/internal/server/daemon"
)

// A peer whose own name leads to the loopback, as on Debian, says so, and what to set. One
// that is there on purpose, or with all others, says nothing.
func TestOnLoopback(t *testing.T) {
	t.Parallel()
	lookup := func(_ context.Context, _, host string) ([]netip.Addr, error) {
		ip, ok := map[string]string{"web1": "127.0.1.1", "web2": "10.0.0.2", "localhost": "127.0.0.1"}[host]
		if !ok {
			return nil, errors.New("no such host")
		}
		return []netip.Addr{netip.MustParseAddr(ip)}, nil
	}
	const byName = `other machines cannot reach this peer: it listens on 127.0.1.1:7400, since web1 is 127.0.1.1 here (see /etc/hosts); set --listen :7400, or listen = ":7400" in its configuration file`
	for _, tt := range []struct {
		what, listens, asked, own, other, join, want string
	}{
		{"its name", "127.0.1.1:7400", "", "web1:7400", "web2:7400", "", byName},
		{"its name, the others' names are not known yet", "127.0.1.1:7400", "", "web1:7400", "web3:7400", "", byName},
		{"its name, asked for", "127.0.1.1:7400", "web1:7400", "10.0.0.1:7400", "10.0.0.2:7400", "", byName},
		{"its name, where peers find each other", "127.0.1.1:7400", "web1:7400", "", "", "web2:7946", byName},
		{"its address", "127.0.0.1:7400", "", "127.0.0.1:7400", "10.0.0.2:7400", "", "other machines cannot reach this peer: it listens on 127.0.0.1:7400; set --listen :7400"},
		{"of version 6", "[::1]:7400", "", "[::1]:7400", "[2001:db8::2]:7400", "", "it listens on [::1]:7400;"},
		{"all are there", "127.0.0.1:7400", "", "127.0.0.1:7400", "localhost:7401", "", ""},
		{"on purpose", "127.0.0.1:7400", "127.0.0.1:7400", "10.0.0.1:7400", "10.0.0.2:7400", "", ""},
		{"on purpose, by name", "127.0.0.1:7400", "localhost:7400", "10.0.0.1:7400", "10.0.0.2:7400", "", ""},
		{"elsewhere", "10.0.0.1:7400", "", "10.0.0.1:7400", "10.0.0.2:7400", "", ""},
		{"everywhere", "[::]:7400", ":7400", "web1:7400", "web2:7400", "", ""},
		{"alone", "127.0.1.1:7400", "", "web1:7400", "", "", ""},
	} {
		o := daemon.Config{Peer: conch.Config{Name: "a", Listen: tt.asked}}
		peers := discovery.Peers{"a": tt.own}
		if tt.other != "" {
			peers["b"] = tt.other
		}
		o.Peer.Discovery = discovery.Static(peers)
		if tt.join != "" {
			o.Peer.Discovery = serf.Source{Join: []string{tt.join}}
		}
		if got := onLoopback(t.Context(), o, tt.listens, lookup); !strings.Contains(got, tt.want) || tt.want == "" && got != "" {
			t.Errorf("%s: got %q, want %q", tt.what, got, tt.want)
		}
	}
}

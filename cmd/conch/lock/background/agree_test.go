package background

import (
	"context"
	"errors"
	"net/netip"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/cmd/conch/settings"
)

// Flags are refused if they describe another cluster, but not for their spelling.
func TestCompare(t *testing.T) {
	t.Parallel()
	lookup := func(_ context.Context, _, host string) ([]netip.Addr, error) {
		ip, err := netip.ParseAddr(strings.Replace(host, "b.example", "::ffff:192.0.2.2", 1))
		if err != nil {
			return nil, errors.New("no such host")
		}
		return []netip.Addr{ip}, nil
	}
	r := &running{lookup: lookup, Status: conch.Status{
		Name: "b", Voter: true, Addr: "192.0.2.2:7400", Listen: "192.0.2.22:7400", Gossip: "192.0.2.2:7946", Cluster: "prod", Algorithm: "relay",
		Peers: []conch.PeerStatus{
			{Name: "a", Voter: true, Addr: "192.0.2.1:7400"},
			{Name: "c", Voter: true, Addr: "c.example:7400"},
			{Name: "d", Addr: "192.0.2.4:7400"},
		},
	}}
	for _, tt := range []struct{ flag, values, want string }{
		{"cluster", "prod", "agrees"},
		{"cluster", "staging", "refused"},
		{"cluster", "", "warning"},
		{"voters", "c,a,b", "agrees"},
		{"voters", "a,b", "refused"},
		{"voters", "a,b,c,d", "refused"},
		{"peer", "a=192.0.2.1:7400 b=b.example:7400 c=C.example:7400", "agrees"},
		{"peer", "b=192.0.2.22:7400", "agrees"},
		{"peer", "a=192.0.2.22:7400", "refused"},
		{"peer", "a=192.0.2.1:7400 b=192.0.2.2:7400 c=192.0.2.9:7400", "warning"},
		{"peer", "a=192.0.2.1:7400 b=192.0.2.2:7400 e=192.0.2.9:7400", "warning"},
		{"peer", "a=192.0.2.1:7500 b=192.0.2.2:7500 c=c.example:7500", "refused"},
		{"peer", "a=192.0.2.8:7400 b=192.0.2.2:7400 c=192.0.2.9:7400 d=192.0.2.4:7400", "refused"},
		{"peer", "c=other.example:7400", "refused"},
		{"peer", "x=192.0.2.1:7400", "refused"},
		{"peer", "nonsense", "refused"},
		{"join", "192.0.2.9:7946 b.example:7946", "agrees"},
		{"join", "192.0.2.1:7946", "warning"},
		{"join", "192.0.2.2:8946", "refused"},
		{"join", "192.0.2.9:7946", "refused"},
	} {
		var o settings.Flags
		var cmd cobra.Command
		o.AddCluster(&cmd)
		for value := range strings.SplitSeq(tt.values, " ") {
			if err := cmd.Flags().Set(tt.flag, value); err != nil {
				t.Fatal(err)
			}
		}
		got := "agrees"
		warning, err := r.compare(t.Context(), tt.flag, &o)
		if err != nil {
			got = "refused"
		} else if warning != "" {
			got = "warning"
		}
		if got != tt.want {
			t.Errorf("--%s %s: %s (%q, %v), want %s", tt.flag, tt.values, got, warning, err, tt.want)
		}
	}
}

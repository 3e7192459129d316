package peer

import (
	"errors"
	"net"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/conchlock/conch/cmd/conch/settings"
	"github.com/conchlock/conch/discovery"
	"github.com/conchlock/conch/discovery/serf"
)

// addSerf adds the flags about peers that find each other.
func (o *Options) addSerf(f *pflag.FlagSet) {
	f.StringArrayVar(&o.gossip.Join, "join", nil, "gossip address of any other peer, HOST:PORT, to learn about the rest from; may be repeated, and that peer need not be running yet")
	f.StringVar(&o.gossip.Bind, "serf-addr", "", "address to gossip on, HOST:PORT, by UDP and TCP (default: the host of --listen, port 7946)")
	f.StringVar(&o.gossip.Advertise, "serf-advertise", "", "address at which the other peers reach --serf-addr, if addresses are translated")
	f.StringVar(&o.gossip.Keyring, "keyring", "", "file with encryption keys for the gossip, one per line, 16, 24 or 32 bytes in base64; the first one encrypts")
	f.StringVar(&o.network, "network", "lan", "network between the peers, which sets the timing of the gossip: lan, wan or loopback")
}

// completeSerf finds what is wrong with them.
func (o *Options) completeSerf() error {
	var wrong settings.Problems
	for _, addr := range o.gossip.Join {
		wrong.Check("join", discovery.CheckAddr(addr))
	}
	if len(o.Voters) == 0 {
		flag := "join"
		if len(o.gossip.Join) == 0 {
			flag = "serf-addr"
		}
		wrong.Add(flag, " needs --voters a,b,c: the peers whose votes count, the same at every peer")
	}
	if o.gossip.Bind != "" {
		if _, _, err := net.SplitHostPort(o.gossip.Bind); err != nil {
			wrong.Add("serf-addr", " %q: write HOST:PORT", o.gossip.Bind)
		}
	}
	if o.gossip.Advertise != "" {
		wrong.Check("serf-advertise", discovery.CheckAddr(o.gossip.Advertise))
	}
	var err error
	if o.gossip.Network, err = serf.ParseNetwork(o.network); err != nil {
		wrong.Add("network", " %q: write lan, wan or loopback", o.network)
	}
	o.gossip.Dir = o.Dir
	o.Discovery = o.gossip
	return errors.Join(wrong...)
}

// withoutSerf refuses flags that would do nothing where all peers are known: who
// gives a keyring shall not think that something is encrypted by it.
func withoutSerf(cmd *cobra.Command) error {
	var wrong settings.Problems
	for _, name := range []string{"serf-advertise", "keyring", "network"} {
		if cmd.Flags().Changed(name) {
			wrong.Add(name, " goes with --join or --serf-addr")
		}
	}
	return errors.Join(wrong...)
}

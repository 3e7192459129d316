package settings

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"sort"

	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/discovery"
	"github.com/conchlock/conch/discovery/serf"
)

// readDiscovery says how a peer that is no member finds the others.
func (l *loader) readDiscovery(wrong *Problems) {
	if l.has("peers-file") && l.has("peer") {
		wrong.Add("peers-file", " cannot be combined with peer: use only one")
	}
	switch {
	case l.PeersFile != "":
		l.Discovery = discovery.File(l.PeersFile)
	case len(l.PeerList) > 0:
		l.Discovery = discovery.Flags(l.PeerList)
		*wrong = append(*wrong, single(l.checkPeers())...)
	case l.has("peers-file"):
		wrong.Add("peers-file", ": name the file")
	case l.has("peer"):
		wrong.Add("peer", ": name at least one, including this one, as in a=10.0.0.1:7400")
	default:
		l.readGossip(wrong)
	}
}

// discoveryFlag returns the setting that is wrong if the discovery cannot list the peers.
func (l *loader) discoveryFlag() string {
	switch {
	case l.PeersFile != "":
		return "peers-file"
	case len(l.PeerList) > 0:
		return "peer"
	}
	return "keyring"
}

// checkPeers finds the first --peer that is wrong, by itself or beside those before it.
func (l *loader) checkPeers() error {
	check := func(n int) error {
		_, err := discovery.Flags(l.PeerList[:n]).Peers()
		return err
	}
	if check(len(l.PeerList)) == nil {
		return nil
	}
	i := sort.Search(len(l.PeerList), func(i int) bool { return check(i+1) != nil })
	return exit.With(exit.Misused, &FlagError{Flag: "peer", What: fmt.Errorf(" %q: %w", l.PeerList[i], errors.Unwrap(check(i+1)))})
}

// gossipPort is where package serf gossips by default.
const gossipPort = "7946"

func (l *loader) readGossip(wrong *Problems) {
	for _, addr := range l.Gossip.Join {
		wrong.Check("join", discovery.CheckAddr(addr))
	}
	if len(l.Voters) == 0 {
		flag := "join"
		if len(l.Gossip.Join) == 0 {
			flag = "serf-addr"
		}
		wrong.Add(flag, " needs --voters a,b,c: the peers whose votes count, the same at every peer")
	}
	if l.Gossip.Bind != "" {
		if _, _, err := net.SplitHostPort(l.Gossip.Bind); err != nil {
			wrong.Add("serf-addr", " %q: write HOST:PORT", l.Gossip.Bind)
		}
	}
	if l.Gossip.Advertise != "" {
		wrong.Check("serf-advertise", discovery.CheckAddr(l.Gossip.Advertise))
	}
	var err error
	if l.Gossip.Network, err = serf.ParseNetwork(l.network); err != nil {
		wrong.Add("network", " %q: write lan, wan or loopback", l.network)
	}
	l.Gossip.Dir = l.Dir
	l.Discovery, l.peer.Gossip = l.Gossip, l.Gossip.Bind
	if host, _ := SplitAddr(cmp.Or(l.Advertise, l.Listen)); l.Gossip.Bind == "" && host != "" && !net.ParseIP(host).IsUnspecified() {
		l.peer.Gossip = net.JoinHostPort(host, gossipPort)
	}
}

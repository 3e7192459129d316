package peer

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"slices"
	"time"

	"github.com/conchlock/conch/discovery/serf"
	"github.com/conchlock/conch/internal/server/daemon"
)

// lookupHost finds the addresses of a host.
type lookupHost func(ctx context.Context, network, host string) ([]netip.Addr, error)

// lookupTime is how long a peer looks for the addresses of others, to check its flags.
const lookupTime = 10 * time.Second

// onLoopback returns a warning if a peer that listens at an address, IP:PORT, is reached
// from its own machine only, and there are peers elsewhere; else "". Debian, for one, gives
// the machine's own name the address 127.0.1.1.
func onLoopback(ctx context.Context, c daemon.Config, listens string, lookup lookupHost) string {
	at, err := netip.ParseAddrPort(listens)
	if err != nil || !at.Addr().IsLoopback() || c.Member { // The cluster has reached a member at its address.
		return ""
	}
	peers, err := c.Peer.Discovery.Peers()
	if err != nil {
		return "" // the file has changed meanwhile
	}
	asked, _, _ := net.SplitHostPort(cmp.Or(c.Peer.Listen, peers[c.Peer.Name]))
	_, notIP := netip.ParseAddr(asked)
	if c.Peer.Listen != "" && (notIP == nil || asked == "localhost") {
		return "" // it is meant
	}
	delete(peers, c.Peer.Name)
	ctx, cancel := context.WithTimeout(ctx, lookupTime)
	defer cancel()
	gossip, _ := c.Peer.Discovery.(serf.Source)
	others := slices.AppendSeq(slices.Clone(gossip.Join), maps.Values(peers))
	if !slices.ContainsFunc(others, func(addr string) bool { return elsewhere(ctx, addr, lookup) }) {
		return ""
	}
	why := ""
	if notIP != nil {
		why = fmt.Sprintf(", since %s is %s here (see /etc/hosts)", asked, at.Addr())
	}
	return fmt.Sprintf(`other machines cannot reach this peer: it listens on %s%s; set --listen :%d, or listen = ":%[3]d" in its configuration file`, at, why, at.Port())
}

// elsewhere says that an address is not on this machine's loopback. A name that leads
// nowhere yet is not in /etc/hosts, so it will not be either.
func elsewhere(ctx context.Context, addr string, lookup lookupHost) bool {
	host, _, err := net.SplitHostPort(addr)
	if err != nil {
		return false
	}
	if ip, err := netip.ParseAddr(host); err == nil {
		return !ip.Unmap().IsLoopback()
	}
	ips, err := lookup(ctx, "ip", host)
	return err != nil || slices.ContainsFunc(ips, func(ip netip.Addr) bool { return !ip.Unmap().IsLoopback() })
}

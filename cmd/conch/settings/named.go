package settings

import (
	"context"
	"net"
	"os"
	"slices"
	"strings"

	"github.com/conchlock/conch/client"
	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/internal/rpc/local"
	"github.com/conchlock/conch/internal/sys/resolve"
)

// NamesOnePeer reports whether a client from Dial can reach only this machine's peer, or only one that
// the user has named. The address of a load balancer cannot be told from that of a peer.
func (f *Client) NamesOnePeer(ctx context.Context, c *client.Client) bool {
	// $CONCH_ADDR overrides only the addresses of a credential from the environment.
	overridden := f.Addr != "" || f.credential.file == "" && c.Addr() == os.Getenv(local.AddrEnv)
	if f.credential.given() && !overridden {
		return false // Even with one address in its credential, the client learns the others.
	}
	return isOneMachine(ctx, c.Addr(), resolve.New().Host)
}

// isOneMachine reports whether a list has a single address, which stands for at most one IPv4 and one
// IPv6 address.
func isOneMachine(ctx context.Context, list string, lookUp func(context.Context, string) ([]string, error)) bool {
	addrs, _ := local.Split(list)
	if len(addrs) != 1 {
		return false
	}
	if !local.IsTCP(addrs[0]) || local.IsLoopback(addrs[0]) {
		return true
	}
	host, _, _ := net.SplitHostPort(addrs[0])
	ips, err := exit.Within(ctx, func(ctx context.Context) ([]string, error) { return lookUp(ctx, host) })
	ips = slices.Compact(slices.Sorted(slices.Values(ips)))
	dualStack := len(ips) == 2 && strings.Contains(ips[0], ":") != strings.Contains(ips[1], ":")
	return err == nil && (len(ips) == 1 || dualStack)
}

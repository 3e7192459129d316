package background

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/cmd/conch/settings"
	"github.com/conchlock/conch/discovery"
	"github.com/conchlock/conch/internal/rpc/local"
)

// Agree checks the flags of AddCluster for a command that uses the running peer at addr
// instead of starting one. It returns bad usage if they describe another cluster, because a
// lock there would exclude nobody. It warns about flags that only a new peer could use.
//
// Status asks the peer at an address. It is not called if no such flag is given.
func Agree(cmd *cobra.Command, o *settings.Flags, addr string, status func(addr string) (conch.Status, error)) error {
	flags := slices.DeleteFunc(EmbeddedFlags(), func(name string) bool { return !cmd.Flags().Changed(name) })
	slices.Sort(flags)
	if len(flags) == 0 {
		return nil
	}
	s, err := status(addr)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(cmd.Context(), lookupTime)
	defer cancel()
	r := running{Status: s, lookup: net.DefaultResolver.LookupNetIP, status: status}
	var wrong settings.Problems
	for _, flag := range flags {
		warning, err := r.compare(ctx, flag, o)
		wrong.Check(flag, err)
		if warning != "" {
			exit.Warn(cmd, "--%s %s", flag, warning)
		}
	}
	if len(wrong) > 0 {
		return exit.Usage("the flags do not describe the cluster of peer %s at %s:\n%w\n"+
			"Correct or omit them, choose another peer with --addr, or add --name to take part as a peer", s.Name, addr, errors.Join(wrong...))
	}
	return nil
}

// lookupTime is how long the comparison may take to resolve host names.
const lookupTime = 10 * time.Second

// EmbeddedFlags returns the names of the flags that describe a peer, except those that a client uses, too.
func EmbeddedFlags() []string {
	return slices.DeleteFunc(settings.ClusterFlags(), func(name string) bool { return name == "ttl" || slices.Contains(settings.TLSFlags(), name) })
}

// compare compares one flag with a running peer. The error is a contradiction, and the warning
// continues after the name of the flag. A flag without a case of its own gets a warning.
func (r *running) compare(ctx context.Context, flag string, o *settings.Flags) (warning string, err error) {
	switch {
	case flag == "name":
		return "", nil // It is empty, and there has been a warning.
	case flag == "cluster" && o.Cluster != "":
		return "", differs(o.Cluster, r.Cluster)
	case flag == "algorithm" && o.Algorithm != "":
		return "", differs(o.Algorithm, r.Algorithm)
	case flag == "voters" && len(o.Voters) > 0:
		given := slices.Compact(slices.Sorted(slices.Values(o.Voters)))
		if r.ClusterID != 0 && !slices.Equal(given, r.voters()) { // A change of the voters must not stop jobs.
			return "is out of date: the voters are " + strings.Join(r.voters(), ","), nil
		}
		return "", differs(strings.Join(given, ","), strings.Join(r.voters(), ","))
	case flag == "peers-file" && o.PeersFile != "":
		return r.compareList(ctx, discovery.File(o.PeersFile))
	case flag == "peer":
		return r.compareList(ctx, discovery.Flags(o.PeerList))
	case flag == "join":
		return r.compareJoin(ctx, o.Gossip.Join)
	case flag == "dir" && o.Dir != "":
		if err := r.compareDir(ctx, o.Dir); err != nil {
			return "", err
		}
	}
	return "has no effect without --name: the running peer keeps its own settings", nil
}

func differs(given, actual string) error {
	if given != actual {
		return fmt.Errorf("the peer has %q, not %q", actual, given)
	}
	return nil
}

// running is the peer that flags are compared with.
type running struct {
	conch.Status
	lookup func(ctx context.Context, network, host string) ([]netip.Addr, error)
	status func(addr string) (conch.Status, error)
}

// voters returns the sorted names of the cluster's voters.
func (r *running) voters() (names []string) {
	if r.Voter {
		names = append(names, r.Name)
	}
	for _, p := range r.Peers {
		if p.Voter {
			names = append(names, p.Name)
		}
	}
	slices.Sort(names)
	return names
}

// addresses returns where a peer expects itself and the others. It omits peers that gossip
// has not found yet.
func addresses(s *conch.Status) conch.Peers {
	known := conch.Peers{s.Name: s.Addr}
	for _, p := range s.Peers {
		if p.Addr != "" {
			known[p.Name] = p.Addr
		}
	}
	return known
}

// compareList compares a list of peers with those that the peer knows. Names alone prove
// nothing, because many clusters have peers a, b and c. A list with differences still describes
// this cluster if it has a majority of the voters at their addresses, or one of them
// after a change of the configuration.
func (r *running) compareList(ctx context.Context, source discovery.Source) (warning string, err error) {
	list, err := source.Peers()
	if err != nil {
		return "", err
	}
	known, voters := addresses(&r.Status), r.voters()
	var differences []string
	agreed := 0
	for _, name := range slices.Sorted(maps.Keys(list)) {
		switch addr := list[name]; {
		case known[name] == "":
			differences = append(differences, "the peer knows no address of "+name)
		case !r.sameAddr(ctx, addr, known[name]) && (name != r.Name || !r.sameAddr(ctx, addr, r.Listen)):
			differences = append(differences, fmt.Sprintf("the peer has %s at %s, not %s", name, known[name], addr))
		case slices.Contains(voters, name):
			agreed++
		}
	}
	switch text := strings.Join(differences, "; "); {
	case text == "":
		return "", nil
	case agreed > len(voters)/2 || agreed > 0 && r.ClusterID != 0:
		return "differs from the list in use: " + text, nil
	default:
		return "", errors.New(text)
	}
}

// compareJoin checks that one of the gossip addresses can belong to the cluster. A peer reports
// only its own gossip port, so other peers are compared by their hosts.
func (r *running) compareJoin(ctx context.Context, addrs []string) (warning string, err error) {
	if r.Gossip == "" {
		return "", errors.New("the peer has a fixed list of peers, and does not gossip")
	}
	for _, addr := range addrs {
		if r.sameAddr(ctx, addr, r.Gossip) {
			return "", nil
		}
	}
	for _, p := range r.Peers {
		if p.Addr == "" || slices.ContainsFunc(addrs, func(addr string) bool { return r.sameHost(ctx, addr, p.Addr) }) {
			return "has no effect without --name, and the running peer cannot confirm it: use --cluster to make sure of the cluster", nil
		}
	}
	return "", fmt.Errorf("the peer knows no peer at %s", strings.Join(addrs, " or "))
}

// compareDir checks that no peer of another cluster serves in dir. The user would mean that
// peer.
func (r *running) compareDir(ctx context.Context, dir string) error {
	addr := local.UnixPrefix + filepath.Join(dir, local.SocketName)
	if other, err := r.status(addr); err == nil {
		if _, err := r.compareList(ctx, discovery.Static(addresses(&other))); err != nil || other.Cluster != r.Cluster {
			return fmt.Errorf("it belongs to peer %s of another cluster, which serves at %s", other.Name, addr)
		}
	}
	return nil
}

// sameAddr reports whether two addresses, HOST:PORT, lead to the same port of the same host.
func (r *running) sameAddr(ctx context.Context, a, b string) bool {
	_, portA, _ := net.SplitHostPort(a)
	_, portB, _ := net.SplitHostPort(b)
	return portA == portB && r.sameHost(ctx, a, b)
}

// sameHost reports whether the hosts of two addresses have the same name or share an IP
// address. A name that cannot be resolved has no IP address.
func (r *running) sameHost(ctx context.Context, a, b string) bool {
	a, _, _ = net.SplitHostPort(a)
	b, _, _ = net.SplitHostPort(b)
	if strings.EqualFold(a, b) {
		return true
	}
	ipsA, _ := r.lookup(ctx, "ip", a)
	ipsB, _ := r.lookup(ctx, "ip", b)
	return slices.ContainsFunc(ipsA, func(x netip.Addr) bool {
		return slices.ContainsFunc(ipsB, func(y netip.Addr) bool { return x.Unmap() == y.Unmap() })
	})
}

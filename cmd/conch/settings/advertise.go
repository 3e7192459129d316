package settings

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/internal/sys/ownaddr"
)

// readInterface replaces the name of a network interface in --advertise by its address. A name stays
// a DNS name if it is also the host name, or if the cluster knows the member by it.
func (l *loader) readInterface() error {
	name, port := SplitAddr(l.Advertise)
	recorded, _ := SplitAddr(l.peer.Info.Addr)
	if hostname, _ := os.Hostname(); name == "" || name == recorded || strings.EqualFold(name, hostname) {
		return nil
	}
	if _, err := net.InterfaceByName(name); err != nil {
		return nil
	}
	all, err := ownaddr.List()
	if err != nil {
		return WrongFlag("advertise", ": cannot list the addresses of %s (%w): give an IP address", name, err)
	}
	hosts := hostsOf(all, name, recorded, l.peer.Invitation.Addrs)
	switch {
	case len(hosts) == 0: // This is no bad usage, because the address may come yet.
		return &FlagError{Flag: "advertise", What: fmt.Errorf(": the interface %s is down or has no address: bring it up, or choose another one", name)}
	case len(hosts) > 1:
		return WrongFlag("advertise", ": the interface %s has several addresses: %s. Choose one, as in --advertise %s", name, strings.Join(hosts, ", "), hosts[0])
	}
	if l.Advertise, l.AdvertiseDetected = hosts[0], true; port != "" {
		l.Advertise = net.JoinHostPort(hosts[0], port)
	}
	return nil
}

// hostsOf returns the best fixed addresses of an interface: the one that the member has recorded, or
// else those of the IP version that the other members use, which is 4 by default.
func hostsOf(all []ownaddr.Addr, device, recorded string, members []string) []string {
	wants6 := slices.ContainsFunc(members, func(addr string) bool {
		member, err := netip.ParseAddrPort(addr)
		return err == nil && member.Addr().Is6()
	})
	var wanted, others []string
	for _, a := range all {
		switch host := a.Addr().String(); {
		case a.Device != device || a.Temporary:
		case host == recorded:
			return []string{host}
		case a.Addr().Is6() == wants6:
			wanted = append(wanted, host)
		default:
			others = append(others, host)
		}
	}
	if len(wanted) == 0 {
		return others
	}
	return wanted
}

// lookupTime is how long WarnAddr waits for the name servers.
const lookupTime = 3 * time.Second

// WarnAddr warns if other machines will probably not reach a new member at the address that was given.
// That is no error, because they may use other name servers, and a new name may resolve only later.
func (p Peer) WarnAddr(cmd *cobra.Command) {
	host, _ := SplitAddr(p.Peer.Advertise)
	if fixed := ownaddr.Fixed(host); fixed != host {
		exit.Warn(cmd, "--advertise %s is a temporary address, which will be gone after a reboot or a few days; the fixed one is %s", host, fixed)
	}
	if _, err := netip.ParseAddr(host); err == nil || host == "" {
		return
	}
	ctx, cancel := context.WithTimeout(cmd.Context(), lookupTime)
	defer cancel()
	if _, err := net.DefaultResolver.LookupHost(ctx, host); err != nil && cmd.Context().Err() == nil {
		exit.Warn(cmd, "--advertise %s is not a network interface, and this machine cannot resolve it as a name (%v). "+
			"The other machines reach this one only if they can resolve it", host, err)
	}
}

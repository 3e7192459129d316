package settings

import (
	"cmp"
	"fmt"
	"net"
	"net/netip"
	"strconv"
	"strings"

	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/internal/peer/join"
	"github.com/conchlock/conch/internal/server/daemon"
	"github.com/conchlock/conch/internal/sys/neterr"
	"github.com/conchlock/conch/internal/sys/ownaddr"
)

// The default ports of a member. Trial peers on one machine take the ones that follow.
const (
	peerPort   = 7400
	clientPort = 7420
	trialPorts = 10
)

// WithPorts returns the settings with the ports of a new member. Its client port stays open, as
// Reserved, to keep other new peers off both ports. With trial, it looks for other ports if the default
// ones are taken. The settings of a machine that has joined, and those of a local cluster,
// are returned as they are.
func (p Peer) WithPorts(trial bool) (Peer, error) {
	if p.Info.State == join.Joined || p.Peer.Local {
		return p, nil
	}
	cfg := &p.Peer
	cfg.Advertise = cmp.Or(cfg.Advertise, p.Info.Addr) // An interrupted join may have recorded it.
	host, port := SplitAddr(cfg.Advertise)
	fixed := port != "" || cfg.Listen != "" || p.Invitation.Founds()
	if host == "" && !fixed && trial {
		host = hostTowards(p.Invitation.Addrs)
	}
	listenHost := daemon.ListenHost(cmp.Or(cfg.Listen, p.Info.Listen), host)
	for offset := 0; ; offset++ {
		client := cmp.Or(p.Serve, net.JoinHostPort(listenHost, strconv.Itoa(clientPort+offset)))
		l, err := net.Listen("tcp", client)
		peer := net.JoinHostPort(listenHost, strconv.Itoa(peerPort+offset))
		if err == nil && !fixed {
			if err = checkFree(peer); err != nil {
				l.Close()
			}
		}
		switch {
		case err == nil:
			p.Reserved = l
			cfg.ClientAddr = cmp.Or(p.Serve, ":"+strconv.Itoa(clientPort+offset))
			switch {
			case fixed || offset == 0:
			case host != "":
				cfg.Advertise = net.JoinHostPort(host, strconv.Itoa(peerPort+offset))
			default:
				cfg.Listen = peer
			}
			return p, nil
		case !neterr.InUse(err):
			return p, exit.Usage("%w. Give an address of this machine or, if addresses are translated, add --listen :%d", err, peerPort)
		case !trial || offset == trialPorts-1:
			return p, fmt.Errorf("%w. For a second peer on this machine, give it --dir and --name. To choose the ports, use --listen and --serve", err)
		}
	}
}

// SplitAddr splits HOST or HOST:PORT. The port is "" if there is none.
func SplitAddr(addr string) (host, port string) {
	host, port, err := net.SplitHostPort(addr)
	if err != nil {
		return strings.Trim(addr, "[]"), ""
	}
	return host, port
}

// hostTowards returns the local address that leads to the first of some addresses, or "" if that
// is not an IP address that can be reached. It sends nothing.
func hostTowards(addrs []string) string {
	if len(addrs) == 0 {
		return ""
	}
	remote, err := netip.ParseAddrPort(addrs[0])
	if err != nil {
		return ""
	}
	conn, err := net.DialUDP("udp", nil, net.UDPAddrFromAddrPort(remote))
	if err != nil {
		return ""
	}
	defer conn.Close()
	host, _ := SplitAddr(conn.LocalAddr().String())
	return ownaddr.Fixed(host)
}

// checkFree returns an error if nothing can listen at an address.
func checkFree(addr string) error {
	l, err := net.Listen("tcp", addr)
	if err != nil {
		return err
	}
	return l.Close()
}

package ownaddr

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strings"

	"github.com/conchlock/conch/internal/sys/neterr"
)

// Lacks reports whether host is an IP address that this machine certainly does not have.
func Lacks(host string) bool {
	ip, err := netip.ParseAddr(host)
	if err != nil {
		return false
	}
	conn, err := net.ListenUDP("udp", net.UDPAddrFromAddrPort(netip.AddrPortFrom(ip, 0)))
	if err == nil {
		_ = conn.Close()
	}
	return neterr.NotOwn(err)
}

// Successor returns the address that has replaced one that this machine lacks. That is the address
// on the route to the lost one or, without such a route, the machine's only one. It sends nothing.
func Successor(lost string) (string, error) {
	ip, err := netip.ParseAddr(lost)
	if err != nil {
		return "", err
	}
	const anyPort = 9
	if conn, err := net.DialUDP("udp", nil, net.UDPAddrFromAddrPort(netip.AddrPortFrom(ip, anyPort))); err == nil {
		defer conn.Close()
		host, _, err := net.SplitHostPort(conn.LocalAddr().String())
		return Fixed(host), err
	}
	all, err := List()
	if err != nil {
		return "", err
	}
	var hosts []string
	for _, a := range all {
		if a.Addr().IsGlobalUnicast() && a.Addr().Is4() == ip.Is4() && !a.Temporary {
			hosts = append(hosts, a.Addr().String())
		}
	}
	switch len(hosts) {
	case 0:
		return "", errors.New("it has no other address")
	case 1:
		return hosts[0], nil
	}
	return "", fmt.Errorf("it has several others (%s): choose one with --advertise", strings.Join(hosts, ", "))
}

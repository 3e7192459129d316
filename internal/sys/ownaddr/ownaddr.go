// Package ownaddr says at which IP addresses other machines can reach this one for good.
//
// A machine with IPv6 privacy extensions makes its connections from temporary addresses, which are
// gone after a reboot or a few days. Only Linux tells this package which addresses are temporary.
package ownaddr

import (
	"encoding/hex"
	"net"
	"net/netip"
	"os"
	"slices"
	"strconv"
	"strings"
)

// Addr is an address of this machine.
type Addr struct {
	netip.Prefix
	Device    string
	Temporary bool
}

// List returns the addresses of the interfaces that are running, except for link-local ones.
func List() (all []Addr, err error) {
	devices, err := net.Interfaces()
	if err != nil {
		return nil, err
	}
	table, _ := os.ReadFile("/proc/net/if_inet6") // It is missing on other systems, and without IPv6.
	temporary := temporaryIn(string(table))
	for _, device := range devices {
		if device.Flags&net.FlagRunning == 0 {
			continue
		}
		addrs, err := device.Addrs()
		if err != nil {
			return nil, err
		}
		for _, addr := range addrs {
			if p, err := netip.ParsePrefix(addr.String()); err == nil && (p.Addr().IsGlobalUnicast() || p.Addr().IsLoopback()) {
				all = append(all, Addr{p, device.Name, slices.Contains(temporary, p.Addr())})
			}
		}
	}
	return all, nil
}

// temporaryIn returns the temporary addresses in Linux's table. Its columns are the address, the
// interface's index, the length of the prefix, the scope and the flags, all in hexadecimal.
func temporaryIn(table string) (ips []netip.Addr) {
	const flagTemporary = 0x01 // IFA_F_TEMPORARY
	for line := range strings.Lines(table) {
		fields := strings.Fields(line)
		if len(fields) < 5 {
			continue
		}
		raw, _ := hex.DecodeString(fields[0])
		flags, _ := strconv.ParseUint(fields[4], 16, 32)
		if ip, ok := netip.AddrFromSlice(raw); ok && flags&flagTemporary != 0 {
			ips = append(ips, ip)
		}
	}
	return ips
}

// Fixed replaces a temporary address of this machine by a fixed one in the same network. It returns
// every other host as it is.
func Fixed(host string) string {
	ip, err := netip.ParseAddr(host)
	if err != nil || !ip.Is6() {
		return host
	}
	all, _ := List() // After an error, the address is the best that is known.
	at := slices.IndexFunc(all, func(a Addr) bool { return a.Temporary && a.Addr() == ip })
	if at < 0 {
		return host
	}
	for _, a := range all {
		if !a.Temporary && a.Device == all[at].Device && all[at].Contains(a.Addr()) {
			return a.Addr().String()
		}
	}
	return host
}

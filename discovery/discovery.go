// Package discovery finds the peers of a cluster: their names and addresses.
package discovery

import (
	"errors"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/algo/membership"
)

// Peers maps the name of each peer of a cluster to its address, HOST:PORT.
type Peers map[string]string

// Source provides the peers of a cluster. File, Flags and Static return sources. They
// are safe for concurrent use.
type Source interface {
	// Peers returns the peers. An error says what is wrong, where, and how to correct
	// it.
	Peers() (Peers, error)
}

// Static returns a source for a fixed set of peers.
func Static(p Peers) Source { return static(p) }

type static Peers

func (s static) Peers() (Peers, error) {
	if len(s) == 0 {
		return nil, fmt.Errorf("no peers are given")
	}
	used := make(map[string]string, len(s))
	for _, name := range slices.Sorted(maps.Keys(s)) {
		if err := check(name, s[name], used); err != nil {
			return nil, err
		}
	}
	return maps.Clone(Peers(s)), nil
}

// Flags returns a source for command-line arguments of the form NAME=HOST:PORT.
func Flags(args []string) Source { return flags(args) }

type flags []string

func (f flags) Peers() (Peers, error) {
	peers := make(Peers, len(f))
	used := make(map[string]string, len(f))
	for _, arg := range f {
		name, addr, ok := strings.Cut(arg, "=")
		if !ok {
			return nil, fmt.Errorf("--peer %q: %w", arg, errors.New("write NAME=HOST:PORT"))
		}
		if _, twice := peers[name]; twice {
			return nil, fmt.Errorf("--peer %q: %w", arg, fmt.Errorf("peer %s is given twice", name))
		}
		if err := check(name, addr, used); err != nil {
			return nil, fmt.Errorf("--peer %q: %w", arg, err)
		}
		peers[name] = addr
	}
	if len(peers) == 0 {
		return nil, fmt.Errorf("no --peer is given")
	}
	return peers, nil
}

// check looks at one peer; used maps the addresses seen so far to their peers.
func check(name, addr string, used map[string]string) error {
	if err := algo.PeerName(name).Check(); err != nil {
		return err
	}
	if err := CheckAddr(addr); err != nil {
		return fmt.Errorf("peer %s: %w", name, err)
	}
	if len(used) >= membership.MaxMembers {
		return fmt.Errorf("there are more than %d peers, which is the limit of a cluster: run clients instead of peers on some machines", membership.MaxMembers)
	}
	if other, taken := used[addr]; taken {
		return fmt.Errorf("peers %s and %s have the same address %s", other, name, addr)
	}
	used[addr] = name
	return nil
}

// notInAddr says that a sign is in no address: a quotation mark, a blank, one that is not
// seen, or what an address with a user or a network has.
func notInAddr(r rune) bool {
	return !unicode.IsGraphic(r) || unicode.IsSpace(r) || unicode.Is(unicode.Quotation_Mark, r) || strings.ContainsRune("@/\\,;", r)
}

// checkBrackets returns an error for an IPv6 address without brackets. Its last group may be meant
// as the port, and advice that guesses wrong would name another machine.
func checkBrackets(addr string) error {
	is6 := func(text string) bool {
		ip, err := netip.ParseAddr(text)
		return err == nil && ip.Is6()
	}
	last := strings.LastIndexByte(addr, ':')
	host, port := addr[:max(last, 0)], addr[last+1:]
	_, err := strconv.ParseUint(port, 10, 16)
	switch withPort := is6(host) && err == nil; {
	case withPort && is6(addr):
		return fmt.Errorf("address %q needs brackets: write [%s]:%s if %[3]s is the port, and otherwise put the whole address in brackets and add a port", addr, host, port)
	case withPort:
		return fmt.Errorf("address %q needs brackets: write [%s]:%s", addr, host, port)
	case is6(addr):
		return fmt.Errorf("address %q has no port: write [%s]:7400", addr, addr)
	}
	return nil
}

// CheckAddr returns an error if addr does not have the form HOST:PORT or obviously
// cannot be reached. It does not contact anyone.
func CheckAddr(addr string) error {
	host, port, err := net.SplitHostPort(addr)
	if err := checkBrackets(addr); err != nil {
		return err
	}
	if i := strings.IndexFunc(addr, notInAddr); i >= 0 {
		r, _ := utf8.DecodeRuneInString(addr[i:])
		return fmt.Errorf("address %q: %q (%U) is not allowed in an address: write HOST:PORT, without quotes", addr, r, r)
	}
	if err != nil {
		return fmt.Errorf("address %q: write HOST:PORT", addr)
	}
	if host == "" {
		return fmt.Errorf("address %q has no host; the others need one to reach it", addr)
	}
	ip, notIP := netip.ParseAddr(host)
	if notIP != nil && strings.Trim(host, "0123456789.") == "" {
		return fmt.Errorf("address %q: %s is not an IP address", addr, host)
	}
	if notIP == nil && ip.Unmap().Is6() && ip.IsLinkLocalUnicast() && ip.Zone() == "" {
		return fmt.Errorf("address %q is valid in one network only; add the interface, as in [%s%%eth0]:%s", addr, host, port)
	}
	if n, err := strconv.ParseUint(port, 10, 16); err != nil || n == 0 || port[0] == '0' {
		return fmt.Errorf("address %q: the port must be a number from 1 to 65535", addr)
	}
	return nil
}

// Package local is a client's side of the connection to a peer: where the peer is, and how to reach it.
// Package inbound is the peer's side.
package local

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/conchlock/conch/discovery"
	"github.com/conchlock/conch/internal/access/credential"
	"github.com/conchlock/conch/internal/access/secret"
	"github.com/conchlock/conch/internal/sys/statedir"
	"github.com/conchlock/conch/internal/text/words"
)

const (
	// UnixPrefix begins the address of a peer's socket.
	UnixPrefix = "unix:"
	// SocketName is what a peer's socket is called, in its directory.
	SocketName = statedir.SocketFile
)

// IsTCP reports whether a single address is HOST:PORT.
func IsTCP(addr string) bool { return !strings.HasPrefix(addr, UnixPrefix) }

// WhySilent names the causes if a peer on another machine neither answers nor refuses a connection. A VPN
// with a wrong MTU lets the connection through, but not the TLS handshake.
const WhySilent = "the peer is down or frozen, a firewall blocks it, or the network drops large packets, so check the MTU"

// IsRemote reports whether a single address may be that of another machine.
func IsRemote(addr string) bool { return IsTCP(addr) && !IsLoopback(addr) }

// Split returns the addresses in a list, or what is wrong with one of them.
func Split(list string) (addrs []string, err error) {
	if secret.In(list) {
		return nil, errors.New("an invitation or a credential is given in place of an address; a credential goes into " + credential.Env)
	}
	for rest, more := list, true; more; {
		var addr string
		addr, rest, more = cutAddr(rest)
		if addr == "" {
			return nil, fmt.Errorf("the list %q has an empty address: remove a comma", list)
		}
		if err := checkAddr(addr); err != nil {
			return nil, err
		}
		if !slices.Contains(addrs, addr) {
			addrs = append(addrs, addr)
		}
	}
	return addrs, nil
}

// cutAddr is words.Cut for a list that may begin with a socket. A comma or a space in the socket's path
// separates nothing, unless another address follows it and no file has that path.
func cutAddr(list string) (addr, rest string, more bool) {
	if addr, rest, more = words.Cut(list); IsTCP(addr) {
		return addr, rest, more
	}
	list = list[strings.Index(list, UnixPrefix):]
	addr, rest, more = list, "", false
	for end := len(list); ; { // The longest path that exists wins, and otherwise the shortest.
		if end = strings.LastIndexAny(list[:end], ", \t\r\n"); end < 0 || exists(addr[len(UnixPrefix):]) {
			return addr, rest, more
		}
		_, after, follows := words.Cut(UnixPrefix + list[end:])
		next, _, _ := words.Cut(after)
		isAddr := !IsTCP(next) || checkAddr(next) == nil && !strings.Contains(next, "/")
		if !follows || isAddr || list[end] == '\r' || list[end] == '\n' {
			addr, rest, more = list[:end], after, follows
		}
	}
}

// checkAddr returns what is wrong with a single address.
func checkAddr(addr string) error {
	if addr == UnixPrefix {
		return fmt.Errorf("address %q: write unix:PATH, the path of a peer's socket", addr)
	}
	err := discovery.CheckAddr(addr)
	switch {
	case err == nil || !IsTCP(addr):
		return nil
	case strings.Contains(addr, "://"):
		return fmt.Errorf("address %q is a URL: write HOST:PORT, or unix:PATH", addr)
	case strings.Contains(addr, "/") && !strings.Contains(addr, ":"):
		return fmt.Errorf("address %q is a path: write %s%[1]s for a socket, or HOST:PORT", addr, UnixPrefix)
	case !strings.Contains(addr, ":"):
		return fmt.Errorf("%w, or unix:PATH", err)
	}
	return err
}

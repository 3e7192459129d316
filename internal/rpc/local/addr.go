// Package local is a client's side of the connection to a peer: where the peer is, and how to reach it.
// Package inbound is the peer's side.
package local

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/conchlock/conch/discovery"
	"github.com/conchlock/conch/internal/access/credential"
	"github.com/conchlock/conch/internal/access/secret"
)

const (
	// UnixPrefix begins the address of a peer's socket.
	UnixPrefix = "unix:"
	// SocketName is what a peer's socket is called, in its directory.
	SocketName = "conch.sock"
)

// IsTCP reports whether a single address is HOST:PORT.
func IsTCP(addr string) bool { return !strings.HasPrefix(addr, UnixPrefix) }

// Split returns the addresses in a list, or what is wrong with one of them. A comma in the path
// of a socket separates nothing, unless another address follows it and no file has that path.
func Split(list string) (addrs []string, err error) {
	if secret.In(list) {
		return nil, errors.New("an invitation or a credential is given in place of an address; a credential goes into " + credential.Env)
	}
	for parts := strings.Split(list, ","); len(parts) > 0; {
		parts[0] = strings.TrimLeft(parts[0], " ")
		n := 1
		if !IsTCP(parts[0]) {
			n = pathParts(parts)
		}
		addr := strings.Join(parts[:n], ",")
		if addr == "" {
			return nil, fmt.Errorf("the list %q has an empty address: remove a comma", list)
		}
		if err := checkAddr(addr); err != nil {
			return nil, err
		}
		if parts = parts[n:]; !slices.Contains(addrs, addr) {
			addrs = append(addrs, addr)
		}
	}
	return addrs, nil
}

// pathParts returns how many of the parts make up the address of the socket that they begin with.
func pathParts(parts []string) int {
	for n := len(parts); n > 1; n-- {
		if _, err := os.Lstat(strings.Join(parts[:n], ",")[len(UnixPrefix):]); err == nil {
			return n
		}
	}
	for i, part := range parts[1:] {
		if part = strings.TrimLeft(part, " "); !IsTCP(part) || checkAddr(part) == nil && !strings.Contains(part, "/") {
			return i + 1
		}
	}
	return len(parts)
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

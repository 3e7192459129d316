// Package local is about where a peer serves the programs on its machine, and the
// way to it.
package local

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/conchlock/conch/discovery"
)

const (
	// UnixPrefix begins the address of a peer's socket.
	UnixPrefix = "unix:"
	// SocketName is what a peer's socket is called, in its directory.
	SocketName = "conch.sock"

	addrEnv = "CONCH_ADDR"
)

// Addr says where a peer is asked: at addr, $CONCH_ADDR, or the default socket.
func Addr(addr string) string {
	return cmp.Or(addr, os.Getenv(addrEnv), UnixPrefix+DefaultSocket())
}

// IsTCP reports whether a single address is HOST:PORT.
func IsTCP(addr string) bool { return !strings.HasPrefix(addr, UnixPrefix) }

// Split returns the addresses in a list, or what is wrong with one of them. A comma in the path
// of a socket separates nothing, unless another address follows it and no file has that path.
func Split(list string) (addrs []string, err error) {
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
	if err := discovery.CheckAddr(addr); err != nil && IsTCP(addr) {
		return fmt.Errorf("%w, or unix:PATH", err)
	}
	return nil
}

// DefaultSocket is where a peer serves that was given neither a directory nor a
// socket: in $XDG_RUNTIME_DIR, for root in /run, else in a folder of the user's
// below the system's folder for temporary files.
func DefaultSocket() string {
	switch dir := os.Getenv("XDG_RUNTIME_DIR"); {
	case dir != "":
		return filepath.Join(dir, "conch", SocketName)
	case os.Getuid() == 0:
		return filepath.Join("/run/conch", SocketName)
	}
	return filepath.Join(os.TempDir(), fmt.Sprintf("conch-%d", os.Getuid()), SocketName)
}

// elsewhere names the sockets of other usual places that are there, and says how to use
// them. Nothing is chosen by itself: they may be of another cluster.
func elsewhere(place string) string {
	user := fmt.Sprintf("conch-%d", os.Getuid())
	var found strings.Builder
	for _, path := range []string{
		filepath.Join("/run/user", fmt.Sprint(os.Getuid()), "conch", SocketName),
		filepath.Join("/run/conch", SocketName),
		filepath.Join(os.TempDir(), user, SocketName),
	} {
		if info, err := os.Stat(path); path != place && err == nil && info.Mode().Type() == os.ModeSocket {
			fmt.Fprintf(&found, "; there is a socket at %s, which may be another cluster's: to use it, export %s=%s%s", path, addrEnv, UnixPrefix, path)
		}
	}
	return found.String()
}

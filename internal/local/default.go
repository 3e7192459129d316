package local

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/conchlock/conch/internal/plain"
)

const (
	addrEnv = "CONCH_ADDR"

	// AddrFile has the default address for all users who may read it. The Debian package lets
	// the group conch do so.
	AddrFile = "/etc/conch/addr"
)

// Addr says where a peer is asked: at addr, at $CONCH_ADDR, at the address in AddrFile, or at
// the default socket. The choice never depends on which peers are running, because they may be
// of different clusters.
func Addr(addr string) (string, error) {
	if addr = cmp.Or(addr, os.Getenv(addrEnv)); addr != "" {
		return addr, nil
	}
	return defaultAddr(AddrFile, DefaultSocket())
}

// defaultAddr returns the address in a file or, if there is none that this user may read, that
// of the user's own socket. A user who has both could mean either, and gets an error.
func defaultAddr(file, socket string) (string, error) {
	own := UnixPrefix + socket
	text, err := os.ReadFile(file)
	switch {
	case errors.Is(err, fs.ErrNotExist) || errors.Is(err, fs.ErrPermission) || errors.Is(err, syscall.ENOTDIR):
		return own, nil
	case err != nil:
		return "", err
	}
	addr := strings.TrimSpace(string(plain.Text(text)))
	if addr == "" || strings.ContainsAny(addr, "\r\n") {
		return "", fmt.Errorf("%s: write one line with an address, as in unix:/run/conch/%s, or remove the file", file, SocketName)
	}
	list, err := Split(addr)
	if err != nil {
		return "", fmt.Errorf("%s: %w", file, err)
	}
	// Anybody can create a socket among the temporary files, so only one of this user counts.
	if info, err := os.Lstat(socket); err == nil && info.Mode().Type() == os.ModeSocket && isOwn(info) && !leadsTo(list, info) {
		return "", fmt.Errorf("two peers could be meant: %s has %s, and your own peer has %s. Set %s to one of them, or stop your own peer and remove its socket", file, addr, own, addrEnv)
	}
	return addr, nil
}

// leadsTo reports whether one of the addresses is that of a socket, by whichever path.
func leadsTo(addrs []string, socket os.FileInfo) bool {
	return slices.ContainsFunc(addrs, func(addr string) bool {
		info, err := os.Stat(strings.TrimPrefix(addr, UnixPrefix))
		return !IsTCP(addr) && err == nil && os.SameFile(info, socket)
	})
}

// advice says what to do if nobody serves at an address.
func advice(addr string) string {
	const start = "start one with conch peer, or give the socket of a running one, which is unix:DIR/" + SocketName + " for a peer with --dir DIR (--addr, $" + addrEnv + ")"
	if os.Getenv(addrEnv) != "" {
		return start
	}
	text, err := os.ReadFile(AddrFile)
	switch usual := DefaultSocket(); {
	case err == nil && addr == strings.TrimSpace(string(plain.Text(text))):
		return "that is the address in " + AddrFile + "; see whether its peer is running (systemctl status conch)"
	case addr != UnixPrefix+usual:
		return start
	case errors.Is(err, fs.ErrPermission):
		return "to use the peer of this machine, join the group that may read " + AddrFile + " (gpasswd -a USER conch) and log in again; or " + start
	default:
		return start + elsewhere(usual)
	}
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

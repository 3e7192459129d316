package statedir

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"net"
	"net/netip"
	"os"
	"os/user"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
)

// Default returns the state directory of a peer that is given none: ~/.conch/HOSTNAME. Cron and a
// login shell agree on that path, and machines that share a home directory do not. If that directory
// has no state, and the machine certainly has its state under an earlier host name, Default returns
// the earlier directory.
func Default() (string, error) {
	home, _ := os.UserHomeDir()
	if home == "" {
		if u, err := user.Current(); err == nil {
			home = u.HomeDir
		}
	}
	if !filepath.IsAbs(home) {
		return "", errors.New("this user has no home directory")
	}
	host, err := os.Hostname()
	if err != nil {
		return "", err
	}
	return own(hostDir(filepath.Join(home, ".conch"), strings.ToLower(host)), MachineID()), nil
}

const (
	// SocketFile is the peer's socket, and ConfigFile its configuration, unless it is given others.
	SocketFile = "conch.sock"
	ConfigFile = "conch.toml"
	// MaxSocket is how many bytes the path of a Unix socket may have on every system.
	MaxSocket = 103
)

// hostDir returns the directory that is named after a host. A hash takes the place of a name that leaves
// no room for the socket. A directory that is in use stays.
func hostDir(parent, host string) string {
	sum := sha256.Sum256([]byte(host))
	full, short := filepath.Join(parent, host), filepath.Join(parent, hex.EncodeToString(sum[:4]))
	fits := func(dir string) bool { return len(filepath.Join(dir, SocketFile)) <= MaxSocket }
	inUse := slices.ContainsFunc([]string{KeysFile, StateFile, ConfigFile}, Dir{Path: full}.Has)
	if !inUse && (fits(short) && !fits(full) || Dir{Path: short}.Has(KeysFile)) {
		return short
	}
	return full
}

// own returns the directory of the machine with an ID, given the one that is named after its host. The
// ID alone proves nothing, because copies of a machine may keep it.
func own(named, id string) string {
	if d := (Dir{Path: named}); d.Has(KeysFile) || d.Has(StateFile) {
		return named
	}
	dirs := beside(named)
	if id == "" {
		return cmp.Or(onlyLocal(dirs), named)
	}
	found := slices.DeleteFunc(slices.Clone(dirs), func(d Dir) bool { return d.machine != id || !isOwnAddr(d.Addr) })
	if len(found) != 1 {
		return named
	}
	// A local cluster, or one that was left, must not stand in for a member whose address has changed.
	isOther := func(d Dir) bool { return d.Path != found[0].Path && d.mayBeMemberOn(id) }
	if (found[0].Local || found[0].State == Removed) && slices.ContainsFunc(dirs, isOther) {
		return named
	}
	return found[0].Path
}

// mayBeMemberOn reports whether a cluster may count on the directory, and the directory may be that of the
// machine with an ID.
func (d Dir) mayBeMemberOn(id string) bool {
	return d.State != Removed && (id == "" || d.machine == "" || d.machine == id)
}

// onlyLocal returns the directory of a local cluster for a machine without an ID, or "" if the machine may
// have another cluster. A wrong guess is harmless, because a local peer keeps other machines out while it runs.
func onlyLocal(dirs []Dir) string {
	dirs = slices.DeleteFunc(dirs, func(d Dir) bool { return d.State == Removed })
	if len(dirs) != 1 || !dirs[0].Local || dirs[0].State != Member || dirs[0].machine != "" {
		return ""
	}
	return dirs[0].Path
}

// beside returns the other directories with the same parent that have keys.
func beside(path string) (dirs []Dir) {
	parent := filepath.Dir(path)
	entries, _ := os.ReadDir(parent) // It may not exist.
	for _, e := range entries {
		if d := (Dir{Path: filepath.Join(parent, e.Name())}); e.IsDir() && d.Path != path && d.Has(KeysFile) {
			if d, err := Inspect(d.Path); err == nil {
				dirs = append(dirs, d)
			}
		}
	}
	return dirs
}

// Strays returns the members that a new machine may have been under another host name. They may also
// be other machines that share the home directory. Only the default directory has strays.
func (d Dir) Strays() []Dir {
	if d.State != New || !d.isDefault() {
		return nil
	}
	id := MachineID()
	return slices.DeleteFunc(beside(d.Path), func(other Dir) bool { return !other.mayBeMemberOn(id) })
}

func (d Dir) isDefault() bool {
	path, err := Default()
	return err == nil && path == d.Path
}

// isOwnAddr reports whether HOST:PORT has an IP address of this machine.
func isOwnAddr(addr string) bool {
	parsed, err := netip.ParseAddrPort(addr)
	if err != nil {
		return false
	}
	conn, err := net.ListenUDP("udp", net.UDPAddrFromAddrPort(netip.AddrPortFrom(parsed.Addr(), 0)))
	return err == nil && conn.Close() == nil
}

// MachineID returns a hash of /etc/machine-id, which is itself confidential, or "" if the system has no ID.
func MachineID() string {
	if runtime.GOOS == "windows" { // The path would depend on the current drive.
		return ""
	}
	const length = 32 // see machine-id(5)
	id, _ := os.ReadFile("/etc/machine-id")
	if id = bytes.TrimSpace(id); len(id) != length {
		return ""
	}
	sum := sha256.Sum256(append([]byte("conch "), id...))
	return hex.EncodeToString(sum[:])[:length]
}

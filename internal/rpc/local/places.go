package local

import (
	"fmt"
	"os"
	"path/filepath"

	"github.com/conchlock/conch/internal/sys/statedir"
)

// serviceRuntimeDir has the socket of the systemd service.
const serviceRuntimeDir = "/run/conch"

// DefaultSocket is where a peer serves that has neither a state directory nor a socket of its
// choice: in $XDG_RUNTIME_DIR, for root in /run, or else below the directory for temporary files.
func DefaultSocket() string {
	switch dir := os.Getenv("XDG_RUNTIME_DIR"); {
	case dir != "":
		return filepath.Join(dir, "conch", SocketName)
	case os.Getuid() == 0:
		return filepath.Join(serviceRuntimeDir, SocketName)
	}
	return TempSocket()
}

// TempSocket is the place of this user's socket below the directory for temporary files.
func TempSocket() string {
	return filepath.Join(os.TempDir(), fmt.Sprintf("conch-%d", os.Getuid()), SocketName)
}

// HomeSocket returns where the peer at DefaultSocket also serves, for clients with another
// environment, such as cron jobs. It returns "" if the user has no home directory, if the place
// belongs to a peer that keeps its state there, or if DefaultSocket is not that of the user's usual peer.
func HomeSocket() string {
	if p := userPlaces(); !p.settled && !p.reserved {
		return p.home
	}
	return ""
}

// places has the paths at which a user's own peer may serve.
type places struct {
	session string // DefaultSocket
	home    string // the socket in statedir.Default, or "" if there is no such directory
	settled bool   // A peer keeps its state in statedir.Default.
	// reserved means that session is set aside for one peer, so that another must not stand in
	// while that one restarts: it is the service's socket, or the user has chosen the directory.
	reserved bool
}

func userPlaces() places {
	p := places{session: DefaultSocket()}
	if dir, err := statedir.Default(); err == nil {
		_, err := os.Stat(filepath.Join(dir, statedir.StateFile))
		p.home, p.settled = filepath.Join(dir, SocketName), err == nil
	}
	if dir := os.Getenv("XDG_RUNTIME_DIR"); dir != "" {
		p.reserved = filepath.Clean(dir) != loginRuntimeDir()
	} else if info, err := os.Stat(serviceRuntimeDir); err == nil && os.Getuid() == 0 {
		p.reserved = !isOwn(info)
	}
	return p
}

// loginRuntimeDir returns the $XDG_RUNTIME_DIR that a login sets.
func loginRuntimeDir() string { return fmt.Sprintf("/run/user/%d", os.Getuid()) }

// addr returns the address of the user's own peer, which need not be running.
func (p places) addr() (string, error) {
	_, inSession := ownSocket(p.session)
	_, noHome := os.Stat(filepath.Dir(p.home))
	switch {
	case p.settled && inSession:
		return "", fmt.Errorf("two peers could be meant: one has its state in %s, and another has the socket %s. Set %s to %s or %s, or stop the second peer and remove its socket",
			filepath.Dir(p.home), p.session, AddrEnv, UnixPrefix+p.home, UnixPrefix+p.session)
	case p.settled:
		return UnixPrefix + p.home, nil
	case inSession || p.reserved || p.home == "" || noHome != nil:
		return UnixPrefix + p.session, nil
	}
	return UnixPrefix + p.home, nil
}

// peers returns the sockets that show that the user runs a peer in this environment.
func (p places) peers() []string {
	if p.settled {
		return []string{p.session, p.home}
	}
	return []string{p.session}
}

// ownSocket returns the socket at a path if it belongs to this user. Anybody can create one among
// the temporary files.
func ownSocket(path string) (os.FileInfo, bool) {
	info, err := os.Lstat(path)
	return info, err == nil && info.Mode().Type() == os.ModeSocket && isOwn(info)
}

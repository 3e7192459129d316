package daemon

import (
	"cmp"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/internal/rpc/local"
	"github.com/conchlock/conch/internal/server/inbound"
	"github.com/conchlock/conch/internal/server/service"
	"github.com/conchlock/conch/internal/sys/acl"
	"github.com/conchlock/conch/internal/sys/env"
)

// NoSocket is the Socket of a peer that serves no clients on its machine.
const NoSocket = "none"

// SocketPath returns where the peer has its socket, or "" if it has none.
func (c *Config) SocketPath() string {
	switch {
	case c.Socket == NoSocket:
		return ""
	case c.Socket != "":
		return c.Socket
	case c.Peer.Dir != "":
		return filepath.Join(c.Peer.Dir, local.SocketName)
	}
	return local.DefaultSocket()
}

func (c *Config) socketMode() fs.FileMode { return cmp.Or(c.SocketMode, 0o600) }

func (c *Config) warn(text string) { c.Notices.Warn(text, "peer", c.PeerName()) }

// newServer returns the service for clients, which has no listener yet.
func (c *Config) newServer(peer *conch.Peer, rules *ruleKeeper) *service.Server {
	c.Name = peer.Name()
	server := service.New(env.Open(peer))
	server.Log(c.Notices)
	server.Warn(c.warn)
	rules.govern(server)
	return server
}

// serveSocket serves the clients on this machine.
func (c *Config) serveSocket(peer *conch.Peer, server *service.Server) error {
	path, mode := c.SocketPath(), c.socketMode()
	if path == "" {
		return nil
	}
	if runtime.GOOS == "windows" && c.Rules != "" {
		c.warn("Windows does not name the user at a socket, so rules for users and groups never apply: give each client a credential or a certificate")
	}
	if acl.Needed && c.Member && sameFile(filepath.Dir(path), c.Peer.Dir) {
		// The socket starts with the directory's access list, so only a private directory keeps others
		// from connecting in its first moment.
		if err := acl.Check(c.Peer.Dir); err != nil {
			c.warn(fmt.Sprintf("%v; this peer refuses conch invite, remove and leave until the directory is yours alone: change that in its Properties, under Security, and restart the peer", err))
		} else {
			server.TrustSocket()
		}
	}
	l, err := inbound.ListenUnixMode(path, mode)
	switch {
	case err != nil && c.Socket == "" && c.OptionalSocket:
		c.warn(fmt.Sprintf("programs on this machine cannot reach this peer: %v (use --socket PATH, or --socket none)", err))
		return nil
	case err != nil:
		return &conch.ConfigError{Field: "Socket", Err: err}
	}
	outlived := func() bool {
		s := peer.Status() // A crash matters to the next run, too, as long as it does to this one.
		return c.Peer.Crashed && time.Since(s.Since) < 2*s.TTL || c.Peer.Dir == "" && server.Outlived()
	}
	// Clients take a socket at the default place for a peer that is restarting, however old it is.
	l.Leave(outlived, path == local.DefaultSocket())
	l.Keep(c.warn)
	server.Serve(l)
	if c.Socket == "" && c.Peer.Dir == "" {
		serveAtHome(server, mode, c.warn)
	}
	return nil
}

func sameFile(a, b string) bool {
	first, errA := os.Stat(a)
	second, errB := os.Stat(b)
	return errA == nil && errB == nil && os.SameFile(first, second)
}

// serveAtHome adds the socket at which cron jobs find a peer without a state directory. They do
// not know the runtime directory of a login, and it is deleted at the logout.
func serveAtHome(server *service.Server, mode os.FileMode, warn func(string)) {
	path := local.HomeSocket()
	if path == "" {
		return
	}
	l, err := inbound.ListenUnixMode(path, mode)
	if err != nil {
		warn(fmt.Sprintf("cron jobs will find this peer only with CONCH_ADDR=%s%s: %v", local.UnixPrefix, local.DefaultSocket(), err))
		return
	}
	l.Keep(warn)
	server.Serve(l)
}

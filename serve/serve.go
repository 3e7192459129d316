// Package serve runs a peer in a Go program, and opens the socket and the ports that conch peer opens.
// The conch command, clients and monitoring can then use the program's peer:
//
//	peer, err := serve.Join(ctx, conch.Config{Dir: "/var/lib/billing/conch", Invitation: invitation}, serve.Config{})
//
// and, in a shell on that machine:
//
//	export CONCH_ADDR=unix:/var/lib/billing/conch/conch.sock
//	conch status
//
// This package links the Prometheus client, which adds /debug/vars to [net/http.DefaultServeMux].
package serve

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"sync"
	"sync/atomic"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/internal/peer/join"
	"github.com/conchlock/conch/internal/server/daemon"
	"github.com/conchlock/conch/internal/trace"
	"github.com/conchlock/conch/metrics"
)

// NoSocket is the value of Config.Socket for a peer without a socket.
const NoSocket = daemon.NoSocket

// Config says where a peer serves. With the zero value it serves only its own user, at the usual socket.
// The fields mean the same as the flags of conch peer.
type Config struct {
	// Socket is the path of the Unix socket. The default is conch.sock in the peer's Dir or, for a peer
	// without one, the socket that clients use by default.
	Socket string

	// SocketMode says who may use the socket: 0600, the default, for this user, 0660 also for the user's
	// group, or 0666 for everybody on the machine.
	SocketMode fs.FileMode

	// Serve is the address for clients on other machines, HOST:PORT or :PORT. A peer that joins by
	// invitation announces it, so that credentials name it, and serves there at later starts, too.
	// A peer without TLS can serve only at a loopback address.
	Serve string

	// Admin is the address for /metrics, /healthz, /readyz and the page /ui/, HOST:PORT. Beyond the loopback
	// interface, a peer without a certificate needs conch.Config.PlainText for it.
	Admin string

	// Rules is the file that says who may do what; see docs/security.md. By default, everybody who
	// reaches the peer may take locks. At the socket, only root and the peer's user may end holds by
	// force or change the voters.
	Rules string
}

// Peer is a peer that also serves others.
type Peer struct {
	*conch.Peer

	daemon *daemon.Daemon
	close  func() error
	closed atomic.Bool // close has returned
}

// Join starts a peer as [conch.Join] does, and serves where c says. Warnings about the socket and the
// ports go to the peer's Logger.
//
// A new cluster depends on its first machine for about 20 seconds. The example of
// [conch.Peer.WatchPeers] waits until that is over.
//
// If a field of either configuration is invalid, or a port cannot be opened, the error wraps a
// *[conch.ConfigError] that names the field.
func Join(ctx context.Context, peer conch.Config, c Config) (*Peer, error) {
	cfg := daemon.Config{
		Peer: peer, Member: peer.Invitation != "",
		Socket: c.Socket, SocketMode: c.SocketMode, Serve: c.Serve, Rules: c.Rules,
		Admin: c.Admin, AdminLocks: metrics.DefaultLocks,
	}
	if peer.Dir != "" {
		info, _ := join.Inspect(peer.Dir) // conch.Join reports a directory that cannot be read.
		cfg.Member, cfg.Name = cfg.Member || info.State == join.Joined, info.Name
	}
	if cfg.Member {
		cfg.Peer.ClientAddr = cmp.Or(peer.ClientAddr, c.Serve)
	}
	if err := errors.Join(cfg.Peer.Check(), prefixed(cfg.Check())); err != nil {
		return nil, err
	}
	notices := trace.NewLog(cmp.Or(peer.Logger, slog.New(slog.DiscardHandler)))
	cfg.Notices = notices.Logger()
	d, err := daemon.Start(ctx, cfg)
	if err != nil {
		return nil, errors.Join(err, notices.Close())
	}
	return &Peer{Peer: d.Peer, daemon: d, close: sync.OnceValue(func() error { return errors.Join(d.Close(), notices.Close()) })}, nil
}

func prefixed(err error) error {
	if err != nil {
		return fmt.Errorf("conch: %w", err)
	}
	return nil
}

// AdminURL returns the URL of the admin port, or "" if there is none.
func (p *Peer) AdminURL() string {
	url, _ := p.daemon.Admin()
	return url
}

// Close stops serving, and then closes the peer as [conch.Peer.Close] does. It first waits until clients
// have released their locks or have a ticket to move them, for at most the TTL and a few seconds.
//
// After [conch.ErrStillRunning], the socket and the ports of Config are closed, and only the peer runs on.
// Call Close again to wait for it. That call returns only the peer's result, so log the first error, too.
func (p *Peer) Close() error {
	err := p.close()
	isRepeated := p.closed.Swap(true)
	if isRepeated && errors.Is(err, conch.ErrStillRunning) {
		return p.Peer.Close() // The functions may have returned since.
	}
	return err
}

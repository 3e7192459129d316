package peer

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/internal/certs"
	"github.com/conchlock/conch/internal/local"
	"github.com/conchlock/conch/internal/service"
)

// noSocket turns the service off.
const noSocket = "none"

// privateMode is the mode of a socket that only the peer's own user reaches.
const privateMode = "0600"

// socketMode reads the mode of a socket. To connect is to write, so others need both
// bits or neither.
func socketMode(text string) (os.FileMode, error) {
	switch text {
	case "", privateMode:
		return 0o600, nil
	case "0660":
		return 0o660, nil
	case "0666":
		return 0o666, nil
	}
	return 0, fmt.Errorf("%q: use 0600, 0660 or 0666", text)
}

// socketPath is where the peer has its socket; "" if it has none.
func (o *Options) socketPath() string {
	switch {
	case o.socket == noSocket:
		return ""
	case o.socket != "":
		return o.socket
	case o.Dir != "":
		return filepath.Join(o.Dir, local.SocketName)
	}
	return local.DefaultSocket()
}

// outlived says that programs may have outlived the last run of a peer that has no
// directory to tell: it left its socket behind, or it serves where it leaves nothing.
func (o *Options) outlived() bool {
	if path := o.socketPath(); path != "" {
		return local.LeftBehind(path)
	}
	return o.serve != ""
}

// door says whom the peer lets in over TCP: with a certificate of its own, whoever has one of
// an authority that it trusts.
func (o *Options) door(logger *slog.Logger) (local.Door, error) {
	if o.TLS == (conch.TLS{}) {
		return local.Door{}, nil
	}
	source, err := certs.OpenAs(o.serving(), certs.Settings(o.TLS), logger)
	if err != nil {
		return local.Door{}, fmt.Errorf("--tls-cert: %w", err)
	}
	return local.Door{Certs: source, Logger: logger}, nil
}

// serveLocal serves the programs on this machine. Where the socket is nobody's
// choice, a peer does without one that is taken. What people should know meanwhile is
// logged; logger must not block.
func serveLocal(peer *conch.Peer, o *Options, door local.Door, rules *ruleKeeper, logger *slog.Logger) (*service.Server, error) {
	warn := func(text string) { logger.Warn(text, "peer", peer.Name()) }
	server := service.New(peer)
	server.Log(logger)
	server.Warn(warn)
	rules.govern(server)
	if pinned, ok := server.Door(logger); ok {
		door = pinned
	}
	if o.serve != "" {
		l, err := local.ListenTCP(o.serve, door)
		if err != nil {
			return nil, errors.Join(fmt.Errorf("--serve: %w", err), server.Close())
		}
		server.Serve(l)
	}
	path := o.socketPath()
	if path == "" {
		return server, nil
	}
	mode, err := socketMode(o.mode)
	if err != nil {
		return nil, errors.Join(err, server.Close())
	}
	l, err := local.ListenUnixMode(path, mode)
	switch {
	case err == nil:
		l.Leave(func() bool {
			s := peer.Status() // A crash matters to the next run, too, as long as it does to this one.
			return o.Crashed && time.Since(s.Since) < 2*s.TTL || o.Dir == "" && server.Outlived()
		})
		l.Keep(warn)
		server.Serve(l)
		if o.socket == "" && o.Dir == "" {
			serveAtHome(server, mode, warn)
		}
	case o.socket != "":
		return nil, errors.Join(fmt.Errorf("--socket: %w", err), server.Close())
	default:
		warn(fmt.Sprintf("programs on this machine cannot reach this peer: %v (use --socket PATH, or --socket none)", err))
	}
	return server, nil
}

// serveAtHome adds the socket at which cron jobs find a peer without a state directory. They do
// not know the runtime directory of a login, and it is deleted at the logout.
func serveAtHome(server *service.Server, mode os.FileMode, warn func(string)) {
	path := local.HomeSocket()
	if path == "" {
		return
	}
	l, err := local.ListenUnixMode(path, mode)
	if err != nil {
		warn(fmt.Sprintf("cron jobs will find this peer only with CONCH_ADDR=%s%s: %v", local.UnixPrefix, local.DefaultSocket(), err))
		return
	}
	l.Keep(warn)
	server.Serve(l)
}

package daemon

import (
	"cmp"
	"fmt"
	"net"
	"net/netip"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/internal/access/certs"
	"github.com/conchlock/conch/internal/peer/join"
	"github.com/conchlock/conch/internal/rpc/local"
	"github.com/conchlock/conch/internal/server/inbound"
	"github.com/conchlock/conch/internal/server/service"
)

// Role returns the job of the peer's own certificate at the client port and the admin port.
func (c *Config) Role() certs.Role { return certs.Role{Peer: c.Peer.Name, Serves: true} }

// door says whom the peer lets in over TCP: with a certificate of its own, whoever has one of
// an authority that it trusts.
func (c *Config) door() (inbound.Door, error) {
	if c.Peer.TLS == (conch.TLS{}) {
		return inbound.Door{}, nil
	}
	source, err := certs.OpenAs(c.Role(), certs.Settings(c.Peer.TLS), c.Notices)
	if err != nil {
		return inbound.Door{}, &conch.ConfigError{Field: "TLS", Err: err}
	}
	return inbound.Door{Certs: source, Logger: c.Notices}, nil
}

// checkLocal keeps the ports of a local cluster on the loopback.
func (c *Config) checkLocal(addr string) error {
	if addr == "" || c.Peer.Dir == "" || local.IsLoopback(addr) {
		return nil
	}
	if info, _ := join.Inspect(c.Peer.Dir); !c.Peer.Local && (!info.Local || info.State != join.Joined) {
		return nil // Join reports a directory that cannot be read.
	}
	return fmt.Errorf("%q: a local cluster listens only on the loopback: write 127.0.0.1:PORT", addr)
}

// serveRemote opens the port for remote clients, if there is one.
func (c *Config) serveRemote(server *service.Server, door inbound.Door) error {
	c.release()
	addr := c.Serve
	if pinned, ok := server.Door(c.Notices); ok {
		door = pinned
		info, err := join.Inspect(c.Peer.Dir)
		if err != nil {
			return &conch.ConfigError{Field: "Dir", Err: err}
		}
		if host, port, err := net.SplitHostPort(info.ClientAddr); addr == "" && err == nil {
			addr = net.JoinHostPort(ListenHost(cmp.Or(c.Peer.Listen, info.Listen), host), port)
		}
	}
	if addr == "" {
		return nil
	}
	l, err := inbound.ListenTCP(addr, door)
	if err != nil {
		return &conch.ConfigError{Field: "Serve", Err: err}
	}
	server.Serve(l)
	return nil
}

// ListenHost returns the host on which a member listens if others reach it at host. That is the
// host of listen, if that is given. For a DNS name, whose address may change, it is "", which means
// all addresses.
func ListenHost(listen, host string) string {
	if listen != "" {
		host, _, _ = net.SplitHostPort(listen)
	} else if _, err := netip.ParseAddr(host); err != nil {
		return ""
	}
	return host
}

func (c *Config) release() {
	if c.Reserved != nil {
		_ = c.Reserved.Close() // It has only kept others off the port.
		c.Reserved = nil
	}
}

package join_test

import (
	"crypto/tls"
	"fmt"
	"net"
	"net/netip"
	"testing"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/internal/sys/env"
)

// callFrom is a connection that seems to come from an IP address.
type callFrom struct {
	net.Conn
	ip string
}

func (c callFrom) RemoteAddr() net.Addr {
	return net.TCPAddrFromAddrPort(netip.AddrPortFrom(netip.MustParseAddr(c.ip), 40000))
}

func TestStrangersDoNotLockMembersOut(t *testing.T) {
	for name, flood := range map[string]string{"in their network": "fd00::1:%x", "in many networks": "fd01:%x::1"} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(t *testing.T, w *world) {
				const listed, seen, unknown = "fd00::2", "fd00::3", "fd00::4"
				w.Alias("["+listed+"]:7400", "b")
				b := must(w.try(conch.Config{Name: "b", Advertise: listed, Invitation: w.found("a")}))
				a := env.Open(w.peers["a"]).Member
				links := func(ip string) bool {
					near, far := net.Pipe()
					defer far.Close()
					go func() { _ = tls.Client(near, env.Open(b).Member.Certs().Client("a", "h2")).Handshake() }()
					return a.Accept(callFrom{far, ip}) != nil
				}
				links(seen)
				for i := range 5000 {
					near, far := net.Pipe()
					_ = near.Close()
					a.Accept(callFrom{far, fmt.Sprintf(flood, i)})
				}
				if l, s, u := links(listed), links(seen), links(unknown); !l || !s || u {
					t.Errorf("b gets in from its address: %v, from one that it has used: %v, from a new one: %v", l, s, u)
				}
			})
		})
	}
}

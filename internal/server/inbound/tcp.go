package inbound

import (
	"errors"
	"fmt"
	"net"

	"github.com/conchlock/conch/internal/rpc/fault"
	"github.com/conchlock/conch/internal/rpc/local"
	"github.com/conchlock/conch/internal/sys/resolve"
)

// CheckTCP finds what is wrong with an address to serve programs at. Without certificates
// nobody is asked who they are, so it must be one of this machine alone: whoever reaches a
// peer can take its locks.
func CheckTCP(addr string, secure bool) error {
	_, port, err := net.SplitHostPort(addr)
	if err != nil || port == "" {
		return fmt.Errorf("address %q: write HOST:PORT, as in 127.0.0.1:7420", addr)
	}
	if secure || local.IsLoopback(addr) {
		return nil
	}
	return fmt.Errorf("address %q can be reached from other machines: anyone there could take locks, because this peer has no certificate for programs to trust; "+
		"give it one (--tls-cert, see conch tls), or use 127.0.0.1, [::1] or localhost, and run a peer on each machine", addr)
}

// ListenTCP listens for programs. With the certificates of a door that can be at any address,
// and programs prove who they are; only at a loopback address they may also come without TLS,
// unless the cluster pins keys.
// Without certificates it is a loopback address. Unlike a unix socket, that is open to every
// user of this machine.
func ListenTCP(addr string, door Door) (net.Listener, error) {
	if err := CheckTCP(addr, door.Certs != nil); err != nil {
		return nil, err
	}
	l, err := resolve.Listen(addr)
	if err != nil {
		return nil, err
	}
	tcp, ok := l.Addr().(*net.TCPAddr)
	loopback := ok && tcp.IP.IsLoopback() // localhost is what /etc/hosts says
	switch {
	case door.Certs != nil:
		door.Plain = door.Plain || loopback && door.Listed == nil
		return Secure(limit(l, fault.NoConnectionAlert, func(text string) { door.Logger.Warn(text) }), door), nil
	case !loopback:
		return nil, errors.Join(fmt.Errorf("address %q leads to %s, which can be reached from other machines", addr, l.Addr()), l.Close())
	}
	return l, nil
}

package transport

import (
	"cmp"
	"context"
	"net"
	"net/url"
	"slices"
	"strings"
)

// dialer connects to other peers.
type dialer struct {
	dial   func(ctx context.Context, network, addr string) (net.Conn, error)
	lookup func(ctx context.Context, host string) ([]net.IPAddr, error)
}

// reach connects to an address. Its host may be a name that leads to several places, and
// one where packets are dropped takes all the time that an attempt has. So after an
// attempt in vain the next one, whose turn is one higher, begins with the next place.
func (d dialer) reach(ctx context.Context, addr string, turn int) (net.Conn, error) {
	host, port, err := net.SplitHostPort(addr)
	if turn == 0 || err != nil {
		return d.dial(ctx, "tcp", addr)
	}
	places, err := d.lookup(ctx, host)
	if err != nil {
		return nil, err
	}
	slices.SortFunc(places, func(a, b net.IPAddr) int { return cmp.Compare(a.String(), b.String()) }) // name servers change the order
	for i := range places {
		place := places[(turn+i)%len(places)]
		var conn net.Conn
		if conn, err = d.dial(ctx, "tcp", net.JoinHostPort(place.String(), port)); err == nil || ctx.Err() != nil {
			return conn, err
		}
	}
	return nil, err
}

// target is an address as gRPC takes it, in a URL: the zone of an IPv6 address begins
// with a percent sign.
func target(addr string) string { return "passthrough:///" + url.PathEscape(addr) }

// zoned is the address of a listener, with the zone that it was given: systems leave it out.
func zoned(own net.Addr, listen string) net.Addr {
	tcp, ok := own.(*net.TCPAddr)
	if !ok || tcp.Zone != "" || !tcp.IP.IsLinkLocalUnicast() {
		return own
	}
	host, _, _ := net.SplitHostPort(listen)
	_, zone, _ := strings.Cut(host, "%")
	return &net.TCPAddr{IP: tcp.IP, Port: tcp.Port, Zone: zone}
}

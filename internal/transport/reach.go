package transport

import (
	"cmp"
	"context"
	"net"
	"net/url"
	"slices"
	"strings"
	"time"
)

// dialer connects to other peers.
type dialer struct {
	dial   dialFunc
	lookup func(ctx context.Context, host string) ([]net.IPAddr, error)
}

type dialFunc = func(ctx context.Context, network, addr string) (net.Conn, error)

// TCP repeats a lost SYN after a second. These further dials fill that second, so that a link is
// back soon after an outage.
const (
	extraDials = 7
	dialGap    = time.Second / (extraDials + 1)
)

// insist returns a function that starts further dials while the earlier ones hang. The first
// result counts.
func insist(dial dialFunc) dialFunc {
	type result struct {
		conn net.Conn
		err  error
	}
	return func(ctx context.Context, network, addr string) (net.Conn, error) {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		results := make(chan result)
		for i := range 1 + extraDials {
			defer time.AfterFunc(time.Duration(i)*dialGap, func() {
				conn, err := dial(ctx, network, addr)
				select {
				case results <- result{conn, err}:
				case <-ctx.Done():
					if err == nil {
						_ = conn.Close()
					}
				}
			}).Stop()
		}
		select {
		case r := <-results:
			return r.conn, r.err
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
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

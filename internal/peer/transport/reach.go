package transport

import (
	"cmp"
	"context"
	"net"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/conchlock/conch/internal/peer/transport/link"
	"github.com/conchlock/conch/internal/sys/resolve"
)

// dialer connects to other peers.
type dialer struct {
	dial  dialFunc
	names *resolve.Cache
}

type dialFunc = func(ctx context.Context, network, addr string) (net.Conn, error)

// TCP repeats a lost SYN after a second. These further dials fill that second, so that a link is
// back soon after an outage.
const (
	extraDials = 7
	dialGap    = time.Second / (extraDials + 1)
)

// reach connects to an address. Its host may be a name with several IP addresses, of which some
// accept connections but do not lead to the peer. So after an attempt in vain the next one, whose
// turn is one higher, begins with another IP address.
func (d dialer) reach(ctx context.Context, addr string, turn int) (net.Conn, error) {
	host, port, err := net.SplitHostPort(addr)
	if _, notIP := netip.ParseAddr(host); err != nil || host == "" || notIP == nil {
		return insist(ctx, d.dial, []string{addr})
	}
	ips, err := d.names.Host(ctx, host)
	if err != nil {
		return nil, err
	}
	if turn > 0 {
		slices.Sort(ips) // Name servers change the order.
	}
	addrs := make([]string, len(ips))
	for i := range addrs {
		addrs[i] = net.JoinHostPort(ips[(turn+i)%len(ips)], port)
	}
	return insist(ctx, d.dial, addrs)
}

// insist dials the addresses in turn, and starts further dials while the earlier ones hang. It
// returns the first connection, or the first error once every address has failed.
func insist(ctx context.Context, dial dialFunc, addrs []string) (net.Conn, error) {
	type result struct {
		addr string
		conn net.Conn
		err  error
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	results := make(chan result)
	attempt := func(addr string) {
		conn, err := dial(ctx, "tcp", addr)
		select {
		case results <- result{addr, conn, err}:
		case <-ctx.Done():
			if err == nil {
				_ = conn.Close()
			}
		}
	}
	var first error
	open := slices.Clone(addrs) // These have not failed.
	dials := len(addrs)
	if !link.Resting(ctx) {
		dials += extraDials
	}
	for i := 0; len(open) > 0; i++ {
		var next <-chan time.Time
		if i < dials {
			go attempt(addrs[i%len(addrs)])
			next = time.After(dialGap)
		}
		select {
		case r := <-results:
			if r.err == nil {
				return r.conn, nil
			}
			first = cmp.Or(first, r.err)
			open = slices.DeleteFunc(open, func(addr string) bool { return addr == r.addr })
		case <-next:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
	return nil, first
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

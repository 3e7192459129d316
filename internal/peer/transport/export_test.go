package transport

import (
	"context"
	"net"
	"time"

	"github.com/conchlock/conch/internal/sys/resolve"
)

// Zoned is for tests without an interface of their own.
var Zoned = zoned

type (
	Dial   = func(ctx context.Context, network, addr string) (net.Conn, error)
	Lookup = resolve.Lookup
)

// SetNetwork says how others are reached; before Start.
func (t *Transport) SetNetwork(d Dial, l Lookup) { t.dialer = dialer{d, resolve.NewCache(l)} }

// RenewOne is what happens every few seconds.
func (t *Transport) RenewOne(now time.Time) {
	t.renewal.look(now)
	t.renewal.renewOne(now)
}

package conchtest

import (
	"context"
	"errors"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/client"
	"github.com/conchlock/conch/internal/rpc/local"
	"github.com/conchlock/conch/internal/sys/env"
)

// The cluster allows for clocks that differ by 2 %. The clock of a client's machine is 1 % slow.
func TestDriftCoversClients(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster := New(t, 3, func(c *conch.Config) { c.TTL, c.Tuning.Drift = 2*time.Minute, 20_000 })
		conns := new(connSet)
		program, err := client.New(env.On(client.Config{Addr: local.UnixPrefix + "a", TTL: time.Minute}, env.Client{
			Clock: func() algo.Instant { return cluster.world.Now() / 100 * 99 },
			Dial: func(ctx context.Context, _, _ string) (net.Conn, error) {
				conn, err := cluster.world.DialService(ctx, "a")
				if err == nil && !conns.add(conn) {
					return nil, errors.Join(errors.New("connection refused"), conn.Close())
				}
				return conn, err
			},
		}))
		if err != nil {
			t.Fatal(err)
		}
		defer program.Close()
		first, err := program.Mutex("x").Lock(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		conns.cut()
		second, err := cluster.Peer("b").Mutex("x").Lock(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		defer second.Unlock()
		if first.Context().Err() == nil {
			t.Error("the lock has two holders")
		}
	})
}

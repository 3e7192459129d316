package client_test

import (
	"bytes"
	"context"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/conchlock/conch/client"
	"github.com/conchlock/conch/conchtest"
	"github.com/conchlock/conch/internal/rpc/local"
	"github.com/conchlock/conch/internal/sys/env"
)

// tappedConn shows what is written to it.
type tappedConn struct {
	net.Conn
	tap func([]byte)
}

func (c tappedConn) Write(b []byte) (int, error) {
	c.tap(b)
	return c.Conn.Write(b)
}

func TestProcessIsNamedOnlyAtASocket(t *testing.T) {
	process := []byte(local.Process())
	for addr, want := range map[string]bool{"unix:a": true, "127.0.0.1:1": false} {
		synctest.Test(t, func(t *testing.T) {
			on := client.EnvOf(conchtest.New(t, 1).Client("a"))
			var named atomic.Bool
			dial := func(ctx context.Context, _, _ string) (net.Conn, error) {
				conn, err := on.Dial(ctx, "unix", "conchtest/a")
				return tappedConn{conn, func(b []byte) { named.CompareAndSwap(false, bytes.Contains(b, process)) }}, err
			}
			check(must(client.Dial(t.Context(), env.On(client.Config{Addr: addr}, env.Client{Clock: on.Clock, Dial: dial}))).Close())
			if named.Load() != want {
				t.Errorf("at %s the process was named: %t, want %t", addr, named.Load(), want)
			}
		})
	}
}

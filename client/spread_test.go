package client_test

import (
	"context"
	"net"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"

	"github.com/conchlock/conch/client"
	"github.com/conchlock/conch/internal/sys/clock"
	"github.com/conchlock/conch/internal/sys/env"
	"github.com/conchlock/conch/internal/testkit/longtest"
)

// dialOrders returns the different orders in which 200 clients try addresses that refuse them.
func dialOrders(t *testing.T, cfg client.Config, prepare func(*client.Client)) (orders []string) {
	synctest.Test(t, func(t *testing.T) {
		for range 200 {
			var mu sync.Mutex
			var order []string
			dial := func(_ context.Context, _, addr string) (net.Conn, error) {
				mu.Lock()
				defer mu.Unlock()
				if !slices.Contains(order, addr) {
					order = append(order, addr)
				}
				return nil, syscall.ECONNREFUSED
			}
			c := must(client.New(env.On(cfg, env.Client{Clock: clock.Now, Dial: dial})))
			prepare(c)
			if err := client.OpenSession(t.Context(), c); err == nil {
				t.Fatal("a session is open")
			}
			check(c.Close())
			orders = append(orders, strings.Join(order, ","))
		}
	})
	slices.Sort(orders)
	return slices.Compact(orders)
}

func TestClientsOfACredentialSpread(t *testing.T) {
	longtest.Skip(t)
	addrs := []string{"127.0.0.1:1", "127.0.0.1:2", "127.0.0.1:3"}
	const all = 3 * 2 * 1
	if got := dialOrders(t, client.Config{Credential: credentialFor(t, addrs...)}, func(*client.Client) {}); len(got) != all {
		t.Errorf("the addresses of a credential are tried in the orders %q", got)
	}
	learn := func(c *client.Client) {
		if !client.Learn(c, addrs...) || client.Learn(c, addrs...) {
			t.Error("the addresses must be new exactly once")
		}
	}
	if got := dialOrders(t, client.Config{Credential: credentialFor(t, addrs[0])}, learn); len(got) != all {
		t.Errorf("learned addresses are tried in the orders %q", got)
	}
	written := client.Config{Credential: credentialFor(t, addrs...), Addr: "127.0.0.1:2,127.0.0.1:3,127.0.0.1:1"}
	if got := dialOrders(t, written, func(*client.Client) {}); !slices.Equal(got, []string{written.Addr}) {
		t.Errorf("the user's addresses are tried in the orders %q", got)
	}
}

package service_test

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/client"
	"github.com/conchlock/conch/internal/access/certs"
	"github.com/conchlock/conch/internal/access/credential"
	"github.com/conchlock/conch/internal/sys/env"
	"github.com/conchlock/conch/internal/virtual"
	"github.com/conchlock/conch/view"
)

// tlsProxy passes TLS through to the peers of a cluster. Without its routes, it answers with a
// certificate of its own, as Traefik does.
type tlsProxy struct {
	*pinned

	mu       sync.Mutex
	unrouted bool
	conns    []net.Conn
	stalled  time.Time // Until then, the proxy holds back what the peers send.
}

// proxied is a client's connection through a tlsProxy.
type proxied struct {
	net.Conn
	proxy *tlsProxy
}

func (c proxied) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	c.proxy.mu.Lock()
	wait := time.Until(c.proxy.stalled)
	c.proxy.mu.Unlock()
	<-time.After(wait)
	return n, err
}

// ownPort is where a tlsProxy sends the connections for which it has no route.
const ownPort = "proxy.invalid:443"

func newTLSProxy(p *pinned) *tlsProxy {
	ca := sure(certs.AuthorityOf(certs.NewKey()))(p.t)
	cert := sure(ca.Certify(certs.NewKey(), certs.Identity{Kind: certs.Peer, Name: "proxy"}, nil, time.Now(), ca.Until()))(p.t)
	l := virtual.NewListener()
	p.ports.Store(ownPort, l)
	p.t.Cleanup(func() { _ = l.Close() })
	go func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			go func() {
				defer conn.Close()
				_ = tls.Server(conn, &tls.Config{Certificates: []tls.Certificate{*cert}}).Handshake() // The client refuses.
			}()
		}
	}()
	return &tlsProxy{pinned: p}
}

func (p *tlsProxy) dial(ctx context.Context, network, addr string) (net.Conn, error) {
	p.mu.Lock()
	if p.unrouted {
		addr = ownPort
	}
	p.mu.Unlock()

	conn, err := p.pinned.dial(ctx, network, addr)
	if err != nil {
		return nil, err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if addr == ownPort {
		return conn, nil
	}
	p.conns = append(p.conns, conn)
	return proxied{conn, p}, nil
}

// restart breaks all connections. The proxy then has no routes for a while.
func (p *tlsProxy) restart(unrouted time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, conn := range p.conns {
		_ = conn.Close()
	}
	p.dropRoutes(unrouted)
}

// reload keeps the connections, but stalls them. The routes return a second after the stall has ended.
func (p *tlsProxy) reload(stall time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.stalled = time.Now().Add(stall)
	p.dropRoutes(stall + time.Second)
}

// dropRoutes makes the proxy answer new connections itself for a while. The caller holds p.mu.
func (p *tlsProxy) dropRoutes(unrouted time.Duration) {
	p.unrouted = true
	time.AfterFunc(unrouted, func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.unrouted = false
	})
}

func (p *tlsProxy) client(cfg client.Config) *client.Client {
	lookup := func(context.Context, string) ([]string, error) { return nil, errors.New("no such host") }
	c := sure(client.New(env.On(cfg, env.Client{Clock: p.world.Now, Dial: p.dial, Lookup: lookup})))(p.t)
	p.t.Cleanup(func() { _ = c.Close() })
	return c
}

// wait starts a waiter for the lock x, a candidate, and a waiter for a long lease. Each reports its result.
func wait(ctx context.Context, c *client.Client) []chan error {
	nothing := func(context.Context, conch.Token) error { return nil }
	calls := []func() error{
		func() error { return c.Mutex("x").Do(ctx, nothing) },
		func() error { return c.Mutex("x").Do(ctx, nothing, conch.WithLease(time.Minute)) },
		func() error { return c.Lead(ctx, "x", func(context.Context, *conch.Hold) error { return nil }) },
	}

	var results []chan error
	for _, call := range calls {
		result := make(chan error, 1)
		go func() { result <- call() }()
		results = append(results, result)
	}
	return results
}

func TestProxyRestartEndsNoWaiterOrWatch(t *testing.T) {
	for name, addr := range map[string]string{"one address": "a.invalid:7420", "the addresses of the credential": ""} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				p, ctx := newTLSProxy(newPinned(t).start("a", "b", "c")), t.Context()
				cfg := client.Config{Credential: p.invite("shop"), Addr: addr}
				blocker := sure(p.peers["b"].Mutex("x").Lock(ctx))(t)
				waiting, watching := p.client(cfg), p.client(cfg)
				results, watched, errSeen := wait(ctx, waiting), make(chan error, 1), errors.New("the holder has changed")
				go func() {
					watched <- watching.WatchLeader(ctx, "x", func(h view.Holder) error {
						if h.Token != uint64(blocker.Token()) {
							return errSeen
						}
						return nil
					})
				}()
				time.Sleep(2 * pinnedTTL)

				p.restart(2 * time.Second)
				time.Sleep(time.Second)
				if _, err := waiting.Status(ctx); !errors.Is(err, client.ErrNoPeer) || errors.Is(err, client.ErrDenied) {
					t.Errorf("Status during the restart: %v, want ErrNoPeer", err)
				}
				time.Sleep(pinnedTTL)
				if err := blocker.Unlock(); err != nil {
					t.Fatal(err)
				}

				for i, result := range results {
					if err := <-result; err != nil {
						t.Errorf("waiter %d: %v", i, err)
					}
				}
				if err := <-watched; !errors.Is(err, errSeen) {
					t.Errorf("the watch: %v", err)
				}
			})
		})
	}
}

func TestProxyRestartAfterAReloadEndsNoWaiter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, ctx := newTLSProxy(newPinned(t).start("a")), t.Context()
		blocker := sure(p.peers["a"].Mutex("x").Lock(ctx))(t)
		results := wait(ctx, p.client(client.Config{Credential: p.invite("shop")}))
		time.Sleep(2 * pinnedTTL)

		p.reload(pinnedTTL / 2)
		time.Sleep(2 * time.Minute)
		p.restart(2 * time.Second)
		time.Sleep(pinnedTTL)
		if err := blocker.Unlock(); err != nil {
			t.Fatal(err)
		}

		for i, result := range results {
			if err := <-result; err != nil {
				t.Errorf("waiter %d: %v", i, err)
			}
		}
	})
}

// A foreign certificate that stays is that of another cluster, or of a new CA.
func TestForeignCertificateIsFinalAfterAMinute(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, ctx := newTLSProxy(newPinned(t).start("a")), t.Context()
		cfg := client.Config{Credential: p.invite("shop")}
		c := p.client(cfg)
		sure(p.peers["a"].Mutex("x").Lock(ctx))(t)
		hold, results := sure(c.Mutex("held").Lock(ctx))(t), wait(ctx, c)
		time.Sleep(2 * pinnedTTL)

		p.restart(time.Hour)
		refusedAtOnce(t, p.client(cfg), "not of the cluster")
		if _, err := c.Status(ctx); !errors.Is(err, client.ErrNoPeer) || !strings.Contains(err.Error(), credential.ErrForeign.Error()) {
			t.Errorf("Status: %v, want ErrNoPeer with the cause", err)
		}
		time.Sleep(2 * pinnedTTL)
		if err := context.Cause(hold.Context()); !errors.Is(err, conch.ErrLost) || !strings.Contains(err.Error(), "not of the cluster") {
			t.Errorf("the hold: %v, want ErrLost with the cause", err)
		}

		time.Sleep(time.Minute - pinnedTTL)
		for i, result := range results {
			if len(result) == 0 {
				t.Fatalf("waiter %d still waits", i)
			}
			if err := <-result; !errors.Is(err, client.ErrDenied) {
				t.Errorf("waiter %d: %v, want ErrDenied", i, err)
			}
		}
		refusedAtOnce(t, c, "not of the cluster")
	})
}

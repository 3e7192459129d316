package service_test

import (
	"context"
	"crypto/ecdsa"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"connectrpc.com/connect/v2"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/client"
	"github.com/conchlock/conch/internal/access/certs"
	"github.com/conchlock/conch/internal/access/credential"
	"github.com/conchlock/conch/internal/access/invite"
	"github.com/conchlock/conch/internal/access/rules"
	"github.com/conchlock/conch/internal/peer/audit"
	"github.com/conchlock/conch/internal/rpc/local"
	"github.com/conchlock/conch/internal/server/inbound"
	"github.com/conchlock/conch/internal/server/service"
	"github.com/conchlock/conch/internal/sys/env"
	"github.com/conchlock/conch/internal/testkit/longtest"
	"github.com/conchlock/conch/internal/virtual"
	conchv1 "github.com/conchlock/conch/proto/conch/v1"
	"github.com/conchlock/conch/proto/conch/v1/conchv1connect"
)

const pinnedTTL = 5 * time.Second

// pinned is a cluster in virtual time that pins keys, and serves clients over TLS.
type pinned struct {
	t     *testing.T
	world *virtual.World
	file  invite.Invitation
	rules *rules.Set // Peers that start later obey them, unless they are nil.
	peers map[string]*conch.Peer
	stops map[string]func()
	ports sync.Map // It has a *virtual.Listener for each client address.
	dials atomic.Int64
}

func tester() conch.Request { return conch.Request{By: "test"} }

func sure[T any](v T, err error) func(*testing.T) T {
	return func(t *testing.T) T {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return v
	}
}

// newPinned returns a cluster that peer a will found.
func newPinned(t *testing.T) *pinned {
	file := sure(invite.NewCluster([]string{virtual.Addr("a"), virtual.Addr(virtual.Witness)}, time.Now()))(t)
	return &pinned{t: t, world: virtual.NewWorld(), file: file, peers: make(map[string]*conch.Peer), stops: make(map[string]func())}
}

// join starts a peer. The first one founds the cluster.
func (p *pinned) join(cfg conch.Config) *conch.Peer {
	if len(p.peers) == 0 {
		defer p.world.Back(p.t.Context(), cfg.Invitation, cfg.Name)()
	}
	return sure(p.world.Join(p.t.Context(), cfg))(p.t)
}

func (p *pinned) start(names ...string) *pinned {
	for _, name := range names {
		addr := name + ".invalid:7420"
		peer := p.join(conch.Config{Name: name, Advertise: virtual.Addr(name), ClientAddr: addr, Invitation: p.file.Encode(), TTL: pinnedTTL})
		server, l := service.New(env.Open(peer)), virtual.NewListener()
		if p.rules != nil {
			server.Obey(func() *rules.Set { return p.rules }, func(audit.Refusal) {})
		}
		door, _ := server.Door(slog.New(slog.DiscardHandler))
		server.Serve(inbound.Secure(l, door))
		p.ports.Store(addr, l)
		p.peers[name], p.stops[name] = peer, sync.OnceFunc(func() { _, _ = server.Close(), peer.Close() })
		p.t.Cleanup(p.stops[name])
	}
	time.Sleep(10 * pinnedTTL) // The votes are given.
	return p
}

// dial connects through a buffer, because both ends write at once when TLS refuses a client.
func (p *pinned) dial(ctx context.Context, _, addr string) (net.Conn, error) {
	p.dials.Add(1)
	l, ok := p.ports.Load(addr)
	if !ok {
		return nil, syscall.ECONNREFUSED
	}
	far, err := l.(*virtual.Listener).Dial(ctx)
	if err != nil {
		return nil, syscall.ECONNREFUSED
	}
	near, middle := net.Pipe()
	for _, ends := range [][2]net.Conn{{far, middle}, {middle, far}} {
		go func() {
			_, _ = io.Copy(ends[0], ends[1])
			_ = ends[0].Close()
		}()
	}
	return near, nil
}

func (p *pinned) invite(name string) string {
	return sure(p.peers["a"].InviteClient(p.t.Context(), name, tester()))(p.t)
}

func (p *pinned) network() env.Client {
	lookup := func(context.Context, string) ([]string, error) { return nil, errors.New("no such host") }
	return env.Client{Clock: p.world.Now, Dial: p.dial, Lookup: lookup}
}

func (p *pinned) client(cfg client.Config) *client.Client { return p.clientOn(cfg, p.network()) }

func (p *pinned) clientOn(cfg client.Config, on env.Client) *client.Client {
	c := sure(client.New(env.On(cfg, on)))(p.t)
	p.t.Cleanup(func() { _ = c.Close() })
	return c
}

// refusedAtOnce wants calls with and without a session to fail with ErrDenied, and with a cause.
func refusedAtOnce(t *testing.T, c *client.Client, cause string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
	defer cancel()
	_, errLock := c.Mutex("x").Lock(ctx)
	_, errStatus := c.Status(ctx)
	for _, err := range []error{errLock, errStatus} {
		if ctx.Err() != nil || !errors.Is(err, client.ErrDenied) || !strings.Contains(err.Error(), cause) || !strings.Contains(err.Error(), "conch invite --client") {
			t.Errorf("got %v, want a refusal with %q and the fix", err, cause)
		}
	}
}

func TestPinnedHoldOutlivesTheAddressesOfItsCredential(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPinned(t).start("a")
		secret := p.invite("billing")
		c := p.client(client.Config{Credential: secret})
		synctest.Wait() // Printing reads the client without its mutex.
		printed := fmt.Sprintf("%+v", c)
		hold := sure(c.Mutex("x").Lock(t.Context()))(t)
		if c.Addr() != "a.invalid:7420" || strings.Contains(printed, secret[len(secret)-40:]) {
			t.Errorf("the client is at %s, or shows its credential", c.Addr())
		}
		p.start("b", "c", "d")
		sure(p.peers["a"].Leave(t.Context(), tester()))(t)
		p.stops["a"]()
		time.Sleep(10 * pinnedTTL)
		if err := hold.Context().Err(); err != nil {
			t.Fatal(context.Cause(hold.Context()))
		}
		if s := sure(c.Status(t.Context()))(t); s.Name == "a" {
			t.Error("a still answers")
		}
	})
}

func TestPinnedRevocationEndsSessionsSafely(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, ctx := newPinned(t).start("a", "b", "c"), t.Context()
		gone, kept := p.client(client.Config{Credential: p.invite("gone"), TTL: time.Hour}), p.client(client.Config{Credential: p.invite("kept")})
		hold, blocker := sure(gone.Mutex("held").Lock(ctx))(t), sure(kept.Mutex("wanted").Lock(ctx))(t)
		ended := make(chan error, 2)
		go func() {
			_, err := gone.Mutex("wanted").Lock(ctx)
			ended <- err
		}()
		go func() { ended <- gone.WatchPeers(ctx, func(conch.Status) error { return nil }) }()
		time.Sleep(2 * pinnedTTL)

		if err := p.peers["c"].Revoke(ctx, "gone", tester()); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second)
		if len(ended) != 2 {
			t.Fatalf("%d of the 2 calls have ended", len(ended))
		}
		for range 2 {
			if err := <-ended; !errors.Is(err, client.ErrDenied) {
				t.Errorf("a call has ended with %v", err)
			}
		}
		if v := sure(kept.Look(ctx, "wanted"))(t); len(v.Lock("wanted").Waiters) != 0 {
			t.Error("the revoked client still waits")
		}
		limited, cancel := context.WithTimeout(ctx, 3*pinnedTTL)
		defer cancel()
		sure(kept.Mutex("held").Lock(limited))(t)
		if hold.Context().Err() == nil {
			t.Error("two clients hold the lock")
		}
		refusedAtOnce(t, gone, "revoked")

		time.Sleep(time.Minute)
		before := p.dials.Load()
		time.Sleep(time.Minute)
		if n := p.dials.Load() - before; n != 0 || blocker.Context().Err() != nil {
			t.Errorf("%d connections in an idle minute; the other client's hold: %v", n, blocker.Context().Err())
		}
	})
}

// A hold without a ticket has no longer lease at another peer, so only its own peer protects it.
func TestPinnedRevocationWaitsForTheLease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPinned(t).start("a")
		hold := sure(p.client(client.Config{Credential: p.invite("gone"), TTL: pinnedTTL - time.Second}).Mutex("x").Lock(t.Context()))(t)
		time.Sleep(2 * pinnedTTL)
		if err := errors.Join(hold.Context().Err(), p.peers["a"].Revoke(t.Context(), "gone", tester())); err != nil {
			t.Fatal(err)
		}
		if sure(p.peers["a"].Mutex("x").Lock(t.Context()))(t); !errors.Is(context.Cause(hold.Context()), credential.ErrRevoked) {
			t.Errorf("the lock is taken again, and the first hold says: %v", context.Cause(hold.Context()))
		}
	})
}

// A peer that is behind refuses a valid credential. So a call
// waits while the peer that has accepted the credential is silent, but not forever.
func TestPinnedRefusalByAnotherPeerIsNotFinalAtOnce(t *testing.T) {
	longtest.Skip(t)
	for _, recovers := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			p := newPinned(t).start("a", "b", "c")
			p.world.SetCut("a", "c", true)
			p.world.SetCut("b", "c", true)
			c := p.client(client.Config{Credential: p.invite("billing"), Addr: "a.invalid:7420,c.invalid:7420"})
			sure(p.peers["b"].Mutex("x").Lock(t.Context()))(t)
			waited := make(chan error, 1)
			go func() {
				_, err := c.Mutex("x").Lock(t.Context())
				waited <- err
			}()
			<-time.After(pinnedTTL)
			p.stops["a"]()
			select {
			case err := <-waited:
				t.Fatalf("the call has not waited: %v", err)
			case <-time.After(30 * time.Second):
			}
			want := client.ErrDenied
			if recovers {
				p.world.SetCut("b", "c", false)
				want = nil
			}
			select {
			case err := <-waited:
				if !errors.Is(err, want) {
					t.Errorf("got %v, want %v", err, want)
				}
			case <-time.After(time.Minute):
				t.Error("the call still waits")
			}
		})
	}
}

// Every member has the key of the CA, so its signature must grant nothing.
func TestPinnedPortChecksKindNameAndKey(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPinned(t).start("a")
		p.invite("other")
		listed := sure(credential.Parse(p.inviteUnlimited("billing")))(t)
		ca, key := sure(certs.AuthorityOf(p.file.Authority()))(t), sure(x509.ParsePKCS8PrivateKey(listed.Key))(t).(*ecdsa.PrivateKey)
		signed := func(key *ecdsa.PrivateKey, kind certs.Kind, name string) *client.Client {
			c := listed
			c.Cert = sure(ca.Certify(key, certs.Identity{Kind: kind, Name: name}, nil, time.Now(), ca.Until()))(t).Certificate[0]
			c.Key = sure(x509.MarshalPKCS8PrivateKey(key))(t)
			return p.client(client.Config{Credential: c.Encode()})
		}
		sure(signed(key, certs.Program, "billing").Status(t.Context()))(t)
		refusedAtOnce(t, signed(certs.NewKey(), certs.Program, "billing"), "revoked")
		refusedAtOnce(t, signed(certs.NewKey(), certs.Peer, "a"), "revoked")
		refusedAtOnce(t, signed(key, certs.Program, "other"), "revoked")
		refusedAtOnce(t, signed(key, certs.Peer, "billing"), "revoked")
		if _, err := p.client(client.Config{Addr: "a.invalid:7420"}).Status(t.Context()); err == nil || !strings.Contains(err.Error(), credential.Env) {
			t.Errorf("without a credential: %v", err)
		}
	})
}

func TestPinnedForeignCredential(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, other := newPinned(t).start("a", "b", "c"), newPinned(t).start("a")
		refusedAtOnce(t, p.client(client.Config{Credential: other.invite("billing")}), "not of the cluster")

		old := p.invite("billing")
		p.stops["c"]()
		sure(p.peers["a"].Remove(t.Context(), conch.Removal{Name: "c", Compromised: true}, tester()))(t)
		refusedAtOnce(t, p.client(client.Config{Credential: old}), "replaced its CA")
		sure(p.client(client.Config{Credential: p.invite("billing")}).Mutex("x").Lock(t.Context()))(t)
	})
}

func TestPinnedClientCannotManageTheCluster(t *testing.T) {
	for name, text := range map[string]string{"without rules": "", "with all rights": `[[rule]]
who = "program:billing"
locks = "*"
may = ["take", "ask", "end", "voters"]`} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				p, ctx := newPinned(t).obeying(text), t.Context()
				c := p.start("a", "b", "c").client(client.Config{Credential: p.inviteUnlimited("billing")})
				_, err := c.ChangeVoters(ctx, conch.Change{TTL: 6 * time.Second}, tester(), nil)
				if text == "" && !errors.Is(err, client.ErrDenied) || text != "" && err != nil {
					t.Errorf("a change of the TTL: %v", err)
				}
				p.wantDenied(sure(credential.Parse(p.inviteUnlimited("billing")))(t))

				// The right to change the voters is no way to remove a machine.
				p.stops["c"]()
				time.Sleep(2 * pinnedTTL)
				_, _ = c.ChangeVoters(ctx, conch.Change{Remove: "c"}, tester(), nil)
				if v := sure(c.Voters(ctx))(t); len(v.Members) != 3 {
					t.Errorf("the members are %v", v.Members)
				}
			})
		})
	}
}

// wantDenied makes each call of the service Members. Package client would stop at the first refusal.
func (p *pinned) wantDenied(c credential.Credential) {
	source := sure(certs.Open(certs.Settings{Config: sure(c.TLS())(p.t)}, nil))(p.t)
	wire := sure(local.DialWith(p.dial, c.Addrs[0], source))(p.t)
	defer wire.Close()
	calls, ctx, by := conchv1connect.NewMembersClient(connect.NewClient(wire)), p.t.Context(), &conchv1.Author{By: "test"}
	errOf := func(_ any, err error) error { return wire.Explain(err) }
	errs := []error{
		errOf(calls.List(ctx, new(conchv1.ListInvitationsRequest))),
		errOf(calls.Invite(ctx, &conchv1.InviteRequest{Author: by})),
		errOf(calls.InviteClient(ctx, &conchv1.InviteClientRequest{Name: "more", Author: by})),
		errOf(calls.Remove(ctx, &conchv1.RemoveRequest{Name: "b", Author: by})),
		errOf(calls.Leave(ctx, &conchv1.LeaveRequest{Author: by})),
		errOf(calls.Revoke(ctx, &conchv1.RevokeRequest{Id: "billing", Author: by})),
	}
	if slices.ContainsFunc(errs, func(err error) bool { return !errors.Is(err, client.ErrDenied) }) {
		p.t.Errorf("not all are denied: %q", errs)
	}
}

package service_test

import (
	"context"
	"errors"
	"net"
	"net/http/httptrace"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/client"
	"github.com/conchlock/conch/internal/access/credential"
	"github.com/conchlock/conch/internal/sys/env"
	"github.com/conchlock/conch/view"
)

// credentialFile is the file that $CONCH_CREDENTIAL_FILE names.
type credentialFile struct {
	t    *testing.T
	path string
}

func newCredentialFile(t *testing.T, text string) credentialFile {
	f := credentialFile{t, filepath.Join(t.TempDir(), "credential")}
	t.Setenv(credential.FileEnv, f.path)
	f.write(text)
	return f
}

func (f credentialFile) write(text string) {
	if err := os.WriteFile(f.path, []byte(text), 0o600); err != nil {
		f.t.Fatal(err)
	}
}

// revoke returns when the peers have closed the connections of a credential.
func (p *pinned) revoke(what string) {
	if err := p.peers["a"].Revoke(p.t.Context(), what, tester()); err != nil {
		p.t.Fatal(err)
	}
	synctest.Wait()
}

func (p *pinned) inviteFor(name string, locks ...string) string {
	return sure(p.peers["a"].InviteClientWith(p.t.Context(), conch.ClientInvite{Name: name, Rights: []string{"take"}, Locks: locks}, tester()))(p.t)
}

// clientVia returns a client that makes its connections with dial.
func (p *pinned) clientVia(dial func(ctx context.Context, network, addr string) (net.Conn, error)) *client.Client {
	on := p.network()
	on.Dial = dial
	return p.clientOn(client.Config{}, on)
}

// eachAddress runs a test with the addresses of the credential, and with a single one.
func eachAddress(t *testing.T, test func(*testing.T, client.Config)) {
	for name, addr := range map[string]string{"learned": "", "single": "a.invalid:7420"} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { test(t, client.Config{Addr: addr}) })
		})
	}
}

func TestReplacedCredentialKeepsHoldsWaitersAndWatches(t *testing.T) {
	eachAddress(t, func(t *testing.T, cfg client.Config) {
		p, ctx := newPinned(t).start("a", "b", "c"), t.Context()
		old := p.invite("shop")
		file := newCredentialFile(t, old)
		c := p.client(cfg)
		holds := []*conch.Hold{
			sure(c.Mutex("plain").Lock(ctx))(t),
			sure(c.RWMutex("shared").RLock(ctx))(t),
			sure(c.Mutex("long").With(conch.WithLease(time.Minute)).Lock(ctx))(t),
		}
		blocker := sure(p.peers["b"].Mutex("wanted").Lock(ctx))(t)
		waited, ended := make(chan error, 1), make(chan error, 2)
		var terms atomic.Int32
		go func() {
			_, err := c.Mutex("wanted").Lock(ctx)
			waited <- err
		}()
		go func() { ended <- c.Watch(ctx, "", func(view.View) error { return nil }) }()
		go func() {
			ended <- c.Lead(ctx, "lead", func(ctx context.Context, _ *conch.Hold) error {
				terms.Add(1)
				<-ctx.Done()
				return nil
			})
		}()
		time.Sleep(pinnedTTL)

		for range 2 {
			next := p.inviteFor("shop")
			file.write(next)
			p.revoke(old)
			old = next
			time.Sleep(8 * pinnedTTL)
		}

		if len(waited) > 0 || len(ended) > 0 || terms.Load() != 1 {
			t.Fatalf("%d waiters and %d other calls have ended, and the client has led %d times", len(waited), len(ended), terms.Load())
		}
		for _, hold := range append(holds, blocker) {
			if err := errors.Join(context.Cause(hold.Context()), hold.Unlock()); err != nil {
				t.Errorf("%s: %v", hold.Lock(), err)
			}
		}
		if err := <-waited; err != nil {
			t.Errorf("the waiter: %v", err)
		}
	})
}

func TestReplacedCredentialWithoutASession(t *testing.T) {
	eachAddress(t, func(t *testing.T, cfg client.Config) {
		p := newPinned(t).start("a")
		old := p.invite("shop")
		file := newCredentialFile(t, old)
		used, unused := p.client(cfg), p.client(cfg)
		sure(used.Look(t.Context(), ""))(t)

		file.write(p.invite("shop"))
		p.revoke(old)
		sure(used.Look(t.Context(), ""))(t)
		sure(unused.Look(t.Context(), ""))(t)
	})
}

func TestReplacedCredentialIsReadOnlyAfterARefusal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPinned(t).start("a")
		file := newCredentialFile(t, p.inviteFor("shop", "shop/*"))
		var isDown atomic.Bool
		c := p.clientVia(func(ctx context.Context, network, addr string) (net.Conn, error) {
			if isDown.Swap(false) {
				return nil, syscall.ECONNREFUSED
			}
			return p.dial(ctx, network, addr)
		})

		file.write(p.invite("shop"))
		isDown.Store(true)
		sure(c.Mutex("shop/x").Lock(t.Context()))(t)
		time.Sleep(time.Minute)
		if _, err := c.Mutex("payroll").Lock(t.Context()); !errors.Is(err, client.ErrDenied) {
			t.Errorf("the old credential is valid, but a lock outside its rights gives %v", err)
		}
	})
}

func TestReplacedCredentialHasOnlyItsOwnRights(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPinned(t).start("a")
		old := p.invite("shop")
		file := newCredentialFile(t, old)
		c := p.client(client.Config{})
		allowed, forbidden := sure(c.Mutex("shop/x").Lock(t.Context()))(t), sure(c.Mutex("payroll").Lock(t.Context()))(t)
		time.Sleep(pinnedTTL)

		file.write(p.inviteFor("shop", "shop/*"))
		p.revoke(old)
		time.Sleep(2 * pinnedTTL)
		if allowed.Context().Err() != nil || forbidden.Context().Err() == nil {
			t.Errorf("the allowed hold: %v; the forbidden one: %v", context.Cause(allowed.Context()), context.Cause(forbidden.Context()))
		}
	})
}

func TestReplacedCredentialMustBeUsable(t *testing.T) {
	for reason, content := range map[string]func(*pinned) string{
		"is for ops, not for shop": func(p *pinned) string { return p.invite("ops") },
		"is truncated":             func(p *pinned) string { return p.invite("shop")[:700] },
		"it is empty":              func(*pinned) string { return "" },
		"does not work either": func(p *pinned) string {
			revoked := p.invite("shop")
			p.revoke(revoked)
			return revoked
		},
		"has another credential": func(p *pinned) string { return newPinned(p.t).start("a").invite("shop") },
	} {
		t.Run(reason, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				p := newPinned(t).start("a")
				old := p.invite("shop")
				file := newCredentialFile(t, old)
				c := p.client(client.Config{})
				hold := sure(c.Mutex("held").Lock(t.Context()))(t)
				time.Sleep(pinnedTTL)

				file.write(content(p))
				p.revoke(old)
				time.Sleep(2 * pinnedTTL)
				if cause := context.Cause(hold.Context()); cause == nil || !strings.Contains(cause.Error(), reason) {
					t.Fatalf("the hold has ended with %v", cause)
				}
				refusedAtOnce(t, c, reason)

				file.write(p.invite("shop"))
				sure(c.Mutex("x").Lock(t.Context()))(t)
			})
		})
	}
}

func TestReplacedCredentialWithANewCA(t *testing.T) {
	eachAddress(t, func(t *testing.T, cfg client.Config) {
		p := newPinned(t).start("a")
		file := newCredentialFile(t, p.invite("shop"))
		holder, viewer, unused := p.client(cfg), p.client(cfg), p.client(cfg)
		sure(holder.Mutex("before").Lock(t.Context()))(t)
		sure(viewer.Look(t.Context(), ""))(t)

		sure(p.peers["a"].RevokeAll(t.Context(), tester()))(t)
		file.write(p.invite("shop"))
		sure(holder.Mutex("after").Lock(t.Context()))(t)
		sure(viewer.Look(t.Context(), ""))(t)
		refusedAtOnce(t, unused, "may be for another cluster")
	})
}

// The same founding file gives the second cluster the same CA.
func TestReplacedCredentialOfAClusterAtTheSameAddress(t *testing.T) {
	for _, sameCA := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			p, other := newPinned(t).start("a"), newPinned(t)
			if sameCA {
				other.file = p.file
			}
			other.start("a")
			file := newCredentialFile(t, p.invite("shop"))
			c := p.client(client.Config{})
			sure(c.Mutex("x").Lock(t.Context()))(t)

			file.write(other.invite("shop"))
			p.stops["a"]()
			port, _ := other.ports.Load("a.invalid:7420")
			p.ports.Store("a.invalid:7420", port)
			ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
			defer cancel()
			if _, err := c.Mutex("y").Lock(ctx); !errors.Is(err, client.ErrDenied) || !strings.Contains(err.Error(), "may be for another cluster") {
				t.Errorf("with the same CA %v, the client gets %v", sameCA, err)
			}
		})
	}
}

// Calls without a session share a link, so the refusal of one call also explains the failure of another.
func TestReplacedCredentialDuringACall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPinned(t).start("a")
		old, next := p.invite("shop"), p.invite("shop")
		file := newCredentialFile(t, old)
		c := p.client(client.Config{})

		errResumed, isRevoked := errors.New("the watch goes on"), false
		err := c.Watch(t.Context(), "x", func(view.View) error {
			if hasReconnected := isRevoked && p.dials.Load() > 0; hasReconnected {
				return errResumed
			}
			if isRevoked { // The peer has sent this view before it closed the connection.
				return nil
			}

			p.revoke(old)
			isRevoked = true
			if _, err := c.Look(t.Context(), "x"); !errors.Is(err, client.ErrDenied) {
				t.Errorf("with the old file, a call gets %v", err)
			}
			file.write(next)
			p.dials.Store(0)
			return nil
		})
		if !errors.Is(err, errResumed) {
			t.Errorf("the watch has ended with %v", err)
		}
	})
}

// beforeRequest returns a context that calls f once, when its calls have got so many answers and send the
// next request. A client's search for a peer does not count, because that has a context of its own.
func beforeRequest(ctx context.Context, answers int32, f func()) context.Context {
	var got atomic.Int32
	once := sync.OnceFunc(f)
	return httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
		GotFirstResponseByte: func() { got.Add(1) },
		GetConn: func(string) {
			if got.Load() == answers {
				once()
			}
		},
	})
}

// ChangeVoters first asks for the voters, and then sends the change. It repeats neither request.
func TestReplacedCredentialDuringAChangeOfVoters(t *testing.T) {
	for answers, isUndecided := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			p := newPinned(t).start("a")
			operator := conch.ClientInvite{Name: "ops", Rights: []string{"voters"}}
			old := sure(p.peers["a"].InviteClientWith(t.Context(), operator, tester()))(t)
			next := sure(p.peers["a"].InviteClientWith(t.Context(), operator, tester()))(t)
			file := newCredentialFile(t, old)
			time.Sleep(2 * pinnedTTL) // The revocation needs no wait.
			c := p.client(client.Config{})
			file.write(next)

			change := conch.Change{TTL: 2 * pinnedTTL}
			_, err := c.ChangeVoters(beforeRequest(t.Context(), int32(answers), func() { p.revoke(old) }), change, tester(), nil)
			if !errors.Is(err, client.ErrNoPeer) || errors.Is(err, client.ErrDenied) || !strings.Contains(err.Error(), "being replaced") {
				t.Fatalf("after %d answers, the change has ended with %v", answers, err)
			}
			if errors.Is(err, conch.ErrUndecided) != isUndecided {
				t.Errorf("after %d answers, the change has ended with %v; want ErrUndecided: %t", answers, err, isUndecided)
			}

			if v := sure(c.Voters(t.Context()))(t); v.TTL != pinnedTTL {
				t.Errorf("the change has failed, but the TTL is %s", v.TTL)
			}
			if v := sure(c.ChangeVoters(t.Context(), change, tester(), nil))(t); v.TTL != change.TTL {
				t.Errorf("after the second try, the TTL is %s", v.TTL)
			}
		})
	}
}

func TestReplacedCredentialWhoseTrialGetsNoAnswer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPinned(t).start("a")
		old := p.invite("shop")
		file := newCredentialFile(t, old)
		var dials atomic.Int32
		c := p.clientVia(func(ctx context.Context, network, addr string) (net.Conn, error) {
			if isTrial := dials.Add(1) == 2; isTrial {
				return nil, syscall.ECONNREFUSED
			}
			return p.dial(ctx, network, addr)
		})

		file.write(p.invite("shop"))
		p.revoke(old)
		if _, err := c.Look(t.Context(), ""); !errors.Is(err, client.ErrNoPeer) || errors.Is(err, client.ErrDenied) {
			t.Errorf("the call has ended with %v", err)
		}
		sure(c.Look(t.Context(), ""))(t)
	})
}

func TestReplacedCredentialIsNotForAProxysCertificate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, proxy := newPinned(t).start("a"), newPinned(t).start("a")
		file := newCredentialFile(t, p.invite("shop"))
		var hasRoutes atomic.Bool
		c := p.clientVia(func(ctx context.Context, network, addr string) (net.Conn, error) {
			if !hasRoutes.Swap(true) {
				return proxy.dial(ctx, network, addr)
			}
			return p.dial(ctx, network, addr)
		})

		file.write(p.inviteFor("shop", "shop/*"))
		if _, err := c.Look(t.Context(), ""); !errors.Is(err, credential.ErrForeign) {
			t.Errorf("at the proxy, the client gets %v", err)
		}
		sure(c.Mutex("payroll").Lock(t.Context()))(t)
	})
}

func TestReplacedCredentialLetsAnIdleClientClose(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPinned(t).start("a")
		old, next := p.invite("shop"), p.invite("shop")
		file := newCredentialFile(t, old)
		time.Sleep(2 * pinnedTTL) // The revocation needs no wait.
		c := p.client(client.Config{})
		if err := sure(c.Mutex("x").Lock(t.Context()))(t).Unlock(); err != nil {
			t.Fatal(err)
		}

		file.write(next)
		p.revoke(old)
		if err := c.Close(); err != nil {
			t.Error(err)
		}
	})
}

// A command makes further clients, for example to explain why it has lost a lock.
func TestReplacedCredentialInTheNextClientOfACommand(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPinned(t).start("a")
		file := newCredentialFile(t, p.invite("shop"))
		on := p.network()
		on.CredentialFile = new(env.CredentialFile)
		first := p.clientOn(client.Config{}, on)
		sure(first.Look(t.Context(), ""))(t)

		sure(p.peers["a"].RevokeAll(t.Context(), tester()))(t)
		file.write(p.invite("shop"))
		sure(first.Look(t.Context(), ""))(t)
		sure(p.clientOn(client.Config{}, on).Look(t.Context(), ""))(t)

		file.write(p.invite("ops"))
		p.revoke("shop")
		refusedAtOnce(t, p.clientOn(client.Config{}, on), "is for ops, not for shop")
	})
}

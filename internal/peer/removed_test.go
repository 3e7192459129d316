package peer_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/status"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/client"
	"github.com/conchlock/conch/internal/access/certs"
	"github.com/conchlock/conch/internal/lab/loopback"
	"github.com/conchlock/conch/internal/peer/state"
	"github.com/conchlock/conch/internal/peer/transport/wire"
	"github.com/conchlock/conch/internal/server/inbound"
	"github.com/conchlock/conch/internal/server/service"
	"github.com/conchlock/conch/internal/sys/env"
	"github.com/conchlock/conch/internal/testkit/certstest"
	"github.com/conchlock/conch/internal/testkit/longtest"
)

// must returns a value that a test cannot do without.
func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// The certificate of a removed peer is still valid, so this test needs real connections.
func TestRemovedMemberIsShutOut(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	ca, addrs := certstest.New(t, t.TempDir()), must(loopback.Free(2))
	own, removed := ca.Peer(t, "a"), ca.Peer(t, "b")
	cfg := conch.Config{
		Name: "a", Peers: conch.Peers{"a": addrs[0], "b": addrs[1]}, Voters: []string{"a"},
		TTL: time.Second, Dir: t.TempDir(), TLS: conch.TLS{Cert: own}, Managed: true,
	}
	if err := state.Found(cfg.Dir, "a", time.Now()); err != nil {
		t.Fatal(err)
	}
	a := must(conch.Join(ctx, cfg))
	defer a.Close()
	hold := must(a.Mutex("x").Lock(ctx))
	server := service.New(env.Open(a))
	defer server.Close()
	listener := must(inbound.ListenTCP("127.0.0.1:0", inbound.Door{Certs: must(certs.Open(certs.Settings{Cert: own}, nil))}))
	server.Serve(listener)
	asClient := must(client.Dial(ctx, client.Config{Addr: listener.Addr().String(), TLS: conch.TLS{Cert: removed}}))
	defer asClient.Close()
	if err := must(asClient.Mutex("y").Lock(ctx)).Unlock(); err != nil {
		t.Fatal(err)
	}

	source := must(certs.Open(certs.Settings{Cert: removed}, nil))
	conn := must(grpc.NewClient("passthrough:///"+addrs[0], grpc.WithTransportCredentials(credentials.NewTLS(source.Client("a", "h2")))))
	defer conn.Close()
	party, views, records := &wire.Party{Cluster: "conch", To: "a", From: "b"}, wire.NewViewsClient(conn), wire.NewRecordsClient(conn)
	watch := must(views.Watch(ctx, &wire.WatchRequest{Party: party, Lock: "idle"}))
	must(watch.Recv())

	must(a.ChangeVoters(ctx, conch.Change{Remove: "b"}, conch.Request{By: "test"}, nil))
	if _, err := asClient.Mutex("y").Lock(ctx); err == nil || !strings.Contains(err.Error(), "not a member") {
		t.Errorf("the open session: %v, want a refusal", err)
	}
	refused := func(call string, err error) {
		t.Helper()
		if status.Code(err) != codes.PermissionDenied {
			t.Errorf("%s: %v, want a refusal", call, err)
		}
	}
	var err error
	for err == nil { // A report may have been under way.
		_, err = watch.Recv()
	}
	refused("the open watch", err)
	token := uint64(hold.Token())
	_, err = records.List(ctx, &wire.ListRequest{Party: party})
	refused("List", err)
	_, err = records.Edit(ctx, &wire.EditRequest{Party: party, Lock: "x", Token: token})
	refused("Edit", err)
	_, err = records.Raise(ctx, &wire.RaiseRequest{Party: party, Token: token})
	refused("Raise", err)
	_, err = views.Steer(ctx, &wire.SteerRequest{Party: party, Lock: "x", Token: token, By: "b", End: true})
	refused("Steer", err)
}

// A restart does not let a removed peer back in, although the files still list it.
func TestRemovedMemberStaysOutAfterARestart(t *testing.T) {
	run(t, func(c *cluster) {
		c.stop("c")
		c.become("a", "ab")
		c.start("a")
		if n := c.node("a"); n.Peers.Knows("c") || !n.Agreement.Excludes("c") || !n.Peers.Knows("b") || n.Agreement.Excludes("b") {
			c.t.Error("a does not tell the member b from the removed c")
		}
	})
}

func TestFormerMembersAreRemembered(t *testing.T) {
	run(t, func(c *cluster) {
		check := func(at, when string) {
			c.t.Helper()
			if n := c.node(at); !n.Agreement.Excludes("c") || n.Agreement.Excludes("b") || n.Agreement.Excludes("never-a-member") {
				c.t.Errorf("%s, %s does not refuse exactly the removed c", when, at)
			}
		}
		c.stop("c")
		c.become("a", "ab")
		c.stop("b")
		c.configure("a", "ab")
		c.start("a")
		check("a", "after a restart with a list that lacks c")
		c.start("b")
		c.install("d", "abd")
		c.become("a", "abD")
		c.works("abd", "abD")
		check("d", "as a later member")
		c.install("c", "abc")
		if c.become("a", "abCD"); c.node("a").Agreement.Excludes("c") {
			c.t.Error("c is refused after it was added again")
		}
	})
}

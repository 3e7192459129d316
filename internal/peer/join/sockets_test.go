package join_test

import (
	"context"
	"errors"
	"net"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/health/grpc_health_v1"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/internal/peer"
	"github.com/conchlock/conch/internal/peer/join"
	"github.com/conchlock/conch/internal/peer/state"
	"github.com/conchlock/conch/internal/sys/env"
	"github.com/conchlock/conch/internal/testkit/longtest"
	"github.com/conchlock/conch/internal/testkit/system"
	"github.com/conchlock/conch/internal/virtual"
	"github.com/conchlock/conch/serve"
)

// pair starts the founder a and the member b on the loopback interface.
func pair(t *testing.T) (a, b *conch.Peer) {
	l := must(net.Listen("tcp", "127.0.0.1:0"))
	cfg := conch.Config{Name: "a", Dir: t.TempDir(), Advertise: l.Addr().String(), TTL: time.Second}
	synctest.Test(t, func(t *testing.T) { // This spares the five seconds.
		must(conch.Init(t.Context(), env.On(cfg, peer.Env{Host: join.Host{Bind: func(string) (net.Listener, error) { return virtual.NewListener(), nil }}})))
	})
	start := func(cfg conch.Config) *conch.Peer {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		p := must(conch.Join(ctx, cfg))
		t.Cleanup(func() { _ = p.Close() })
		return p
	}
	_ = l.Close()
	a = start(conch.Config{Dir: cfg.Dir})
	b = start(conch.Config{Name: "b", Dir: t.TempDir(), Listen: "127.0.0.1:0", Invitation: must(a.Invite(t.Context(), conch.Invite{}, by()))})
	lock(t, b)
	return a, b
}

func TestRemovalClosesConnections(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	a, b := pair(t)
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	watch := func(creds credentials.TransportCredentials) (grpc_health_v1.Health_WatchClient, error) {
		conn := must(grpc.NewClient(a.Addr(), grpc.WithTransportCredentials(creds)))
		t.Cleanup(func() { _ = conn.Close() })
		stream, err := grpc_health_v1.NewHealthClient(conn).Watch(ctx, new(grpc_health_v1.HealthCheckRequest))
		if err == nil {
			_, err = stream.Recv()
		}
		return stream, err
	}
	if _, err := watch(insecure.NewCredentials()); err == nil {
		t.Error("plain text is served")
	}
	asB := credentials.NewTLS(env.Open(b).Member.Certs().Client("a", "h2"))
	stream := must(watch(asB))
	must(a.Remove(ctx, conch.Removal{Name: "b"}, by()))
	if _, err := stream.Recv(); err == nil || ctx.Err() != nil {
		t.Fatalf("the connection stays open: %v", err)
	}
	if _, err := watch(asB); err == nil {
		t.Error("b connects again")
	}
	wantRemoved(t, b)
}

func TestInitHearsOldPeers(t *testing.T) {
	t.Parallel()
	a, _ := pair(t)
	_ = a.Close()
	_, err := conch.Init(t.Context(), conch.Config{Name: "a", Dir: t.TempDir(), Listen: a.Addr()})
	wantRefusal(t, err, "Listen", "second cluster")
}

// A program that embeds a peer passes the same Config at each start, here with port 0.
func TestOldCopyKeepsItsPort(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	a, _ := pair(t)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	cfg := conch.Config{Name: "s", Dir: system.ShortDir(t), Listen: "127.0.0.1:0", NoVote: true, Invitation: must(a.Invite(ctx, conch.Invite{}, by()))}
	run := func() (addr string) {
		p := must(serve.Join(ctx, cfg, serve.Config{}))
		defer p.Close()
		lock(t, p.Peer)
		return p.Addr()
	}
	before, old := run(), system.ShortDir(t)
	must(0, os.CopyFS(old, os.DirFS(cfg.Dir)))
	run()

	cfg.Dir = old
	copied := must(conch.Join(ctx, cfg))
	select {
	case <-copied.Done():
	case <-ctx.Done():
	}
	if err := errors.Join(copied.Err(), copied.Close()); !errors.Is(err, state.ErrOldCopy) {
		t.Fatalf("got %v, want ErrOldCopy", err)
	}
	if after := run(); after != before {
		t.Errorf("%s has become %s", before, after)
	}
}

package transport_test

import (
	"context"
	"strings"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"

	"github.com/conchlock/conch/internal/access/certs"
	"github.com/conchlock/conch/internal/peer/transport/wire"
	"github.com/conchlock/conch/internal/testkit/linktest"
)

// A certificate proves one name: peer c cannot say that it is a, neither on a link nor when it
// ends somebody's hold. A program, a stranger, and whoever does not use TLS get nowhere.
func TestImpostors(t *testing.T) {
	checkGoroutines(t)
	n := newSecureNetwork(t)
	tr, h := start(t, n.config(linktest.Config("b", 1)))
	ctx, cancel := context.WithTimeout(t.Context(), linktest.Patience)
	defer cancel()
	dial := func(cert string) *grpc.ClientConn {
		t.Helper()
		source, err := certs.Open(certs.Settings{Cert: cert}, nil)
		if err != nil {
			t.Fatal(err)
		}
		// Peers have static windows. With others, gRPC answers each beat with a ping, which keeps an accepted stream open.
		conn, err := grpc.NewClient("passthrough:///"+tr.Addr().String(), grpc.WithTransportCredentials(credentials.NewTLS(source.Client("b", "h2"))),
			grpc.WithStaticStreamWindowSize(1<<20))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { conn.Close() })
		return conn
	}
	hello := (&fake{}).hello()
	c := dial(n.authority.Peer(t, "c"))
	link := func(conn *grpc.ClientConn, code codes.Code, words string) {
		t.Helper()
		stream, err := wire.NewPeersClient(conn).Link(ctx)
		if err == nil {
			stream.Send(helloFrame(hello))
			wantEnd(t, stream, code, words)
		} else if !strings.Contains(err.Error(), words) {
			t.Errorf("%v, want %q", err, words)
		}
	}
	link(c, codes.FailedPrecondition, `it says that it is "a", and its certificate is for peer c`)
	steer := &wire.SteerRequest{Party: &wire.Party{Cluster: "linktest", From: "a", To: "b"}, Lock: "x", Token: 1, End: true}
	if _, err := wire.NewViewsClient(c).Steer(ctx, steer); err == nil || !strings.Contains(err.Error(), "its certificate is for peer c") {
		t.Errorf("c ends a hold in the name of a: %v", err)
	}
	link(dial(n.authority.Program(t, "billing")), codes.Unavailable, "bad certificate")
	link(connect(t, tr.Addr().String()), codes.Unauthenticated, "it insists on TLS")
	if p := h.Peer("a"); len(p.Contacts) > 0 {
		t.Errorf("b has contacts %v with a", p.Contacts)
	}
}

package local_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/client"
	"github.com/conchlock/conch/internal/access/certs"
	"github.com/conchlock/conch/internal/lab/loopback"
	"github.com/conchlock/conch/internal/server/inbound"
	"github.com/conchlock/conch/internal/server/service"
	"github.com/conchlock/conch/internal/sys/backoff"
	"github.com/conchlock/conch/internal/sys/env"
	"github.com/conchlock/conch/internal/testkit/certstest"
	"github.com/conchlock/conch/internal/testkit/longtest"
)

// ingress is a real proxy. Its configuration, in testdata, passes on only what names localhost.
type ingress struct {
	config  string
	command string
}

// TestIngress puts a proxy before each of two peers, and before the service for programs. The
// proxies speak gRPC and choose the server by the host, or pass TLS on and choose it by SNI.
// It needs nginx with its stream module, haproxy and traefik.
func TestIngress(t *testing.T) {
	longtest.SkipUnlessDeep(t)
	const (
		nginx   = "nginx -e stderr -p . -c $CONFIG"
		haproxy = "haproxy -db -f $CONFIG"
		traefik = "traefik --global.checknewversion=false --global.sendanonymoususage=false --providers.file.filename=$CONFIG " +
			"--entrypoints.conch.address=$FRONT --entrypoints.conch.transport.respondingtimeouts.readtimeout=0"
	)
	for _, in := range []ingress{
		{"nginx-grpc.conf", nginx}, {"nginx-sni.conf", nginx},
		{"haproxy-grpc.cfg", haproxy}, {"haproxy-sni.cfg", haproxy},
		{"traefik-grpc.toml", traefik}, {"traefik-sni.toml", traefik},
	} {
		t.Run(in.config, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
			defer cancel()
			other, cfg := in.cluster(t)
			c, err := client.Dial(ctx, cfg)
			for pauses := (backoff.Backoff{Min: 10 * time.Millisecond, Max: time.Second}); err != nil; c, err = client.Dial(ctx, cfg) {
				if !pauses.Wait(ctx) { // The proxy is still starting.
					t.Fatal(err)
				}
			}
			t.Cleanup(func() { _ = c.Close() })
			takeTurns(ctx, t, c.Mutex("x"), other.Mutex("x"))
			must(other.Mutex("x").Lock(ctx))
			if l := must(c.Look(ctx, "x")); l.Lock("x").Holder == nil {
				t.Errorf("the client does not see the holder at the other peer: %+v", l)
			}
		})
	}
}

// takeTurns passes a lock and its note back and forth, with more bytes than proxies allow a request
// by default.
func takeTurns(ctx context.Context, t *testing.T, mutexes ...*conch.Mutex) {
	t.Helper()
	want := ""
	for i := range 600 {
		hold := must(mutexes[i%len(mutexes)].Lock(ctx))
		if got := string(must(hold.Note(ctx))); got != want {
			t.Fatalf("turn %d finds the note %.10q", i, got)
		}
		want = fmt.Sprintf("%-4000d", i)
		if err := errors.Join(hold.SetNote(ctx, []byte(want)), hold.Unlock()); err != nil {
			t.Fatal(err)
		}
	}
}

// cluster starts two peers behind proxies. It returns one, and how a program reaches the other.
func (in ingress) cluster(t *testing.T) (*conch.Peer, client.Config) {
	t.Helper()
	var tlsA, tlsB conch.TLS
	door := inbound.Door{Logger: slog.New(slog.DiscardHandler)}
	if strings.Contains(in.config, "-sni") {
		authority := certstest.New(t, t.TempDir())
		tlsA.Cert, tlsB.Cert = authority.Peer(t, "a"), authority.Peer(t, "b")
		door.Certs = must(certs.Open(certs.Settings{Cert: tlsA.Cert}, nil))
	}
	listen := must(loopback.Free(2))
	peers := conch.Peers{"a": in.before(t, listen[0]), "b": in.before(t, listen[1])}
	a := must(conch.Join(t.Context(), conch.Config{Name: "a", Peers: peers, Listen: listen[0], TLS: tlsA, Dir: t.TempDir()}))
	b := must(conch.Join(t.Context(), conch.Config{Name: "b", Peers: peers, Listen: listen[1], TLS: tlsB, Dir: t.TempDir()}))
	l, server := must(inbound.ListenTCP("127.0.0.1:0", door)), service.New(env.Open(a))
	server.Serve(l)
	t.Cleanup(func() { _, _, _ = server.Close(), a.Close(), b.Close() })
	return b, client.Config{Addr: in.before(t, l.Addr().String()), TLS: tlsB}
}

// before starts the proxy before an address, and returns the proxy's own.
func (in ingress) before(t *testing.T, back string) string {
	t.Helper()
	free := must(net.Listen("tcp", "127.0.0.1:0"))
	front, dir := free.Addr().String(), t.TempDir()
	config := filepath.Join(dir, in.config)
	fill := strings.NewReplacer("$CONFIG", config, "$FRONT", front, "$BACK", back).Replace
	text := fill(string(must(os.ReadFile(filepath.Join("testdata", in.config)))))
	args := strings.Fields(fill(in.command))
	cmd := exec.Command(args[0], args[1:]...)
	cmd.Dir, cmd.Stdout, cmd.Stderr = dir, t.Output(), t.Output()
	if err := errors.Join(free.Close(), os.WriteFile(config, []byte(text), 0o600), cmd.Start()); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _, _ = cmd.Process.Kill(), cmd.Wait() })
	return strings.Replace(front, "127.0.0.1", "localhost", 1)
}

package alerts

import (
	"context"
	"path/filepath"
	"testing"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/client"
	"github.com/conchlock/conch/internal/lab/loopback"
	"github.com/conchlock/conch/internal/testkit/system"
	"github.com/conchlock/conch/serve"
)

func TestPeerWithoutDirectoryDelaysNoMessage(t *testing.T) {
	t.Parallel()
	addrs, err := loopback.Free(1)
	if err != nil {
		t.Fatal(err)
	}
	socket := filepath.Join(system.ShortDir(t), "s")
	peer, err := serve.Join(t.Context(), conch.Config{Name: "a", Peers: conch.Peers{"a": addrs[0]}}, serve.Config{Socket: socket})
	if err != nil {
		t.Fatal(err)
	}
	defer peer.Close()
	c, err := client.New(client.Config{Addr: "unix:" + socket})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()

	// The lock shows that the peer is ready.
	if err := c.Mutex("x").Do(t.Context(), func(context.Context, conch.Token) error { return nil }); err != nil {
		t.Fatal(err)
	}

	home := t.TempDir()
	w := &watcher{
		scope:  scope{expect: []string{"scheduler"}},
		client: c, lock: "alerts", who: "a", warn: t.Logf,
		marker: marker{filepath.Join(home, "nonexistent", "a"), filepath.Join(home, "a")},
		pause:  func(context.Context) {},
		send:   func(context.Context, string) error { return nil },
	}
	ctx, cancel := context.WithTimeout(t.Context(), faultTime) // It ends before repeated tries would.
	defer cancel()
	if err := w.run(ctx); err != nil || len(w.sent) != 1 {
		t.Fatalf("the start has sent %q, and returned %v", w.sent, err)
	}
	wantText(t, "the message", w.sent[0], "(?s).*no state directory.*")
}

package resolve

import (
	"context"
	"net/netip"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/conchlock/conch/internal/testkit/longtest"
	"github.com/conchlock/conch/internal/testkit/nameserver"
)

// The test runs itself in namespaces with two name servers of its own. The system's resolver would
// wait 30 s for the first.
func TestFirstNameServerIsSilent(t *testing.T) {
	longtest.Skip(t)
	if !nameserver.Inside(t, "nameserver 127.0.53.1\nnameserver 127.0.53.2\noptions timeout:30\n") {
		return
	}
	nameserver.Silent(t, "127.0.53.1")
	nameserver.Serve(t, "127.0.53.2", func() netip.Addr { return netip.MustParseAddr("127.0.1.2") })
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	r, before := New(), descriptors(t)
	for range 10 {
		if ips, err := r.Host(ctx, "b.example.test"); !slices.Equal(ips, []string{"127.0.1.2"}) {
			t.Errorf("got %v, %v", ips, err)
		}
	}
	// The system's lookup has two sockets, and those of the latest call may not be closed yet.
	if open := descriptors(t) - before; open > 2+2*2*2 {
		t.Errorf("ten lookups have left %d sockets open", open)
	}
	l, err := Listen("b.example.test:7400")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	if got := l.Addr().String(); got != "127.0.1.2:7400" || ctx.Err() != nil {
		t.Errorf("it listens on %s, %v", got, ctx.Err())
	}
}

func descriptors(t *testing.T) int {
	entries, err := os.ReadDir("/proc/self/fd")
	if err != nil {
		t.Fatal(err)
	}
	return len(entries)
}

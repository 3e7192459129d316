package archtest

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/conchlock/conch/internal/testkit/longtest"
)

// Package client imports package conch for its types. The linker drops the peer from a program that
// only is a client, unless a package variable or an init function refers to it.
func TestClientLinksNoPeer(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	symbols := func(program string) string {
		binary := filepath.Join(t.TempDir(), program)
		output(t, ".", nil, "go", "build", "-ldflags=-w", "-o", binary, "./testdata/"+program)
		return output(t, ".", nil, "go", "tool", "nm", binary) + "\n"
	}
	client, peer := symbols("client"), symbols("peer")
	for _, name := range []string{
		mainModule + ".Join",
		mainModule + "/algo/relay.(*Process).Step",
		mainModule + "/internal/peer/node.Start",
		mainModule + "/internal/peer/transport.New",
		"go.etcd.io/bbolt.Open",
		"google.golang.org/grpc.NewServer",
	} {
		if !strings.Contains(peer, " "+name+"\n") {
			t.Errorf("a peer does not link %s: name another function here", name)
		}
		if strings.Contains(client, " "+name+"\n") {
			t.Errorf("a client links %s: go build -ldflags=-dumpdep ./testdata/client shows why", name)
		}
	}
}

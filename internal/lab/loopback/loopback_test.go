package loopback

import (
	"net"
	"testing"
)

// Calls share nothing but the system's sockets, so the calls of one process stand in for those of
// many. If an address stayed free until its peer listens, these calls would repeat about ten.
func TestNoAddressOfTheSharedHostIsReturnedTwice(t *testing.T) {
	t.Cleanup(func() {
		for _, l := range claims.Range {
			if err := l.(net.Listener).Close(); err != nil {
				t.Error(err)
			}
		}
		claims.Clear()
	})
	seen := map[string]bool{}
	for range 150 {
		addrs, err := freeAt(sharedHost, 3)
		if err != nil {
			t.Fatal(err)
		}
		for _, addr := range addrs {
			if seen[addr] {
				t.Fatalf("%s was returned twice", addr)
			}
			seen[addr] = true
		}
	}
}

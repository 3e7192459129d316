// Package loopback finds addresses on this machine for peers that are yet to start.
package loopback

import (
	"fmt"
	"math/rand/v2"
	"net"
	"runtime"
	"slices"
	"strconv"
	"sync"
)

// sharedHost is the only loopback host of most systems.
const sharedHost = "127.0.0.1"

// claims keeps the garbage collector from closing the listeners of claim.
var claims sync.Map

// Free returns n loopback addresses that nobody listens on. They lie below the
// ports that systems give to outgoing connections, or the first peers' own
// connections might take the port of one that has yet to start. No other caller
// gets them, even while a peer is down: Linux has a random host for each call, and
// other systems keep the ports claimed until the process ends.
func Free(n int) ([]string, error) {
	if runtime.GOOS == "linux" {
		return freeAt(fmt.Sprintf("127.%d.%d.%d", 1+rand.IntN(254), rand.IntN(256), 1+rand.IntN(254)), n)
	}
	return freeAt(sharedHost, n)
}

func freeAt(host string, n int) ([]string, error) {
	var addrs []string
	for try := 0; try < 1000 && len(addrs) < n; try++ {
		port := 10000 + 2*rand.IntN(10000)
		if host == sharedHost && !claim(port) {
			continue
		}
		addr := net.JoinHostPort(host, strconv.Itoa(port))
		// To listen there, as a test, could leave it taken: a process that is started at
		// that moment has a copy of the socket for a while.
		if c, err := net.Dial("tcp", addr); err == nil {
			c.Close()
		} else if !slices.Contains(addrs, addr) {
			addrs = append(addrs, addr)
		}
	}
	if len(addrs) < n {
		return nil, fmt.Errorf("found only %d free ports on %s for %d peers", len(addrs), host, n)
	}
	return addrs, nil
}

// claim reserves an even port of the shared host by listening on the next port. It reports false if
// another caller, in any process, has the claim. The Python tests claim their ports in the same way.
func claim(port int) bool {
	l, err := net.Listen("tcp", net.JoinHostPort(sharedHost, strconv.Itoa(port+1)))
	if err != nil {
		return false
	}
	claims.Store(port, l)
	return true
}

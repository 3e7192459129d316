// Package env describes what a peer and a client run on: a network, a clock and a disk.
// Programs get those of the machine. Tests can get them in memory, from package virtual.
//
// [Sealed] carries an environment into packages conch and client, and the parts of a peer out to
// its service, without adding to the public API.
package env

import (
	"context"
	"net"
	"sync/atomic"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/sys/clock"
	"github.com/conchlock/conch/internal/sys/resolve"
)

// Client is what a client runs on.
type Client struct {
	// Clock reads the clock by which leases are counted.
	Clock func() algo.Instant
	// Dial connects to the service of a peer.
	Dial func(ctx context.Context, network, addr string) (net.Conn, error)
	// Lookup returns the IP addresses of a host name.
	Lookup func(ctx context.Context, host string) ([]string, error)
	// CredentialFile is nil unless the client is one of the command's.
	CredentialFile *CredentialFile
	// Waiting, if not nil, makes Dial wait for an absent peer as Lock does. It is told the error whenever
	// all addresses have failed, and lockedOut once it is certain that the user may not open the socket.
	// The client stands still during the call.
	Waiting func(failure error, lockedOut bool)
}

// CredentialFile is shared by the clients that a command makes one after another. Each begins with the
// credential that the previous one has used, so a later client cannot take another name from the file.
type CredentialFile struct {
	// Path is the file from which the command has read Config.Credential, or empty.
	Path string
	// InUse is the encoded credential. It is nil before the first client.
	InUse atomic.Pointer[string]
}

// RealClient returns the machine's clock and network.
func RealClient() Client {
	return Client{Clock: clock.Now, Dial: new(net.Dialer).DialContext, Lookup: resolve.New().Host}
}

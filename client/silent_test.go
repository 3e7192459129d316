package client_test

import (
	"context"
	"errors"
	"net"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/conchlock/conch/client"
	"github.com/conchlock/conch/internal/sys/env"
	"github.com/conchlock/conch/internal/virtual"
)

// A network that drops large packets lets a connection through, but not its handshake.
func TestSilentHandshakeNamesTheMTU(t *testing.T) {
	for _, addr := range []string{"a.invalid:1", "a.invalid:1,b.invalid:1"} {
		synctest.Test(t, func(t *testing.T) {
			on := env.RealClient()
			on.Clock = virtual.NewWorld().Now
			on.Lookup = func(context.Context, string) ([]string, error) { return nil, errors.New("no such host") }
			on.Dial = func(context.Context, string, string) (net.Conn, error) {
				conn, _ := net.Pipe()
				return conn, nil
			}
			c := must(client.New(env.On(client.Config{Credential: credentialFor(t), Addr: addr}, on)))
			defer c.Close()

			_, errStatus := c.Status(t.Context())
			for _, err := range []error{errStatus, client.OpenSession(t.Context(), c)} {
				if !errors.Is(err, client.ErrNoPeer) || !strings.Contains(err.Error(), "check the MTU") {
					t.Errorf("at %s: %v", addr, err)
				}
			}
		})
	}
}

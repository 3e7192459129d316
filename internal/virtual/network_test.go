package virtual

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/peer/transport"
	"github.com/conchlock/conch/internal/peer/transport/link"
)

// A node that fails at once closes its network while the rest of the peer still starts.
func TestClosedEndpointTakesNoCalls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		world := NewWorld()
		listen := func(name algo.PeerName) *endpoint {
			cfg := link.Config{Identity: link.Identity{Members: []link.Member{{Name: "a", Votes: 1}, {Name: "b"}}, TTL: time.Minute}, Self: name, Incarnation: 1}
			network, err := world.listen(string(name), transport.Config{Config: cfg})
			if err != nil {
				t.Fatal(err)
			}
			return network.(*endpoint)
		}
		caller, closed := listen("a"), listen("b")
		defer caller.Close()
		caller.Views(nil)
		if err := closed.Close(); err != nil {
			t.Fatal(err)
		}
		closed.Views(nil)
		if _, err := caller.dial(t.Context(), "b"); !errors.Is(err, errRefused) {
			t.Errorf("a call to the closed endpoint returns %v, want %v", err, errRefused)
		}
	})
}

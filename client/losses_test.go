package client_test

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/client"
)

// ends are told how holds end.
type ends chan conch.EventKind

func (ends) Joined(*conch.Peer) {}
func (e ends) Observe(event conch.Event) {
	if event.Kind == conch.Exited || event.Kind == conch.LostHold {
		e <- event.Kind
	}
}

// A client that cannot reach its peer loses its hold before the peer does. When it gives
// it back then, at once, the peer counts a loss all the same; also if it had to ask for it
// twice.
func TestLossIsCounted(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) { testLossIsCounted(t, nil) })
	synctest.Test(t, func(t *testing.T) {
		l := &late{make(chan struct{}), make(chan struct{}), make(chan struct{})}
		defer close(l.goOn)
		testLossIsCounted(t, l)
	})
}

func testLossIsCounted(t *testing.T, l *late) {
	ended := make(ends, 1)
	m := newMachine(t)
	addr := m.alone(conch.Config{Observer: ended})
	p, through := m.newProxy(addr)
	c := m.dial(client.Config{Addr: through, TTL: time.Second})
	p.late.Store(l)
	hold, err := c.Mutex("x").Lock(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	p.cut(true)
	<-hold.Context().Done()
	p.cut(false)
	if err := hold.Unlock(); !errors.Is(err, conch.ErrLost) {
		t.Errorf("Unlock: %v", err)
	}
	if got := <-ended; got != conch.LostHold {
		t.Errorf("its end is an event %d, want %d", got, conch.LostHold)
	}
}

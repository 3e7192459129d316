package node_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/algo/relay"
	"github.com/conchlock/conch/internal/peer/node"
)

// A reader that takes over the request of another one does not get the token that was chosen for that
// request, even if a writer between them has kept it from joining.
func TestLateReaderTakesOverRequest(t *testing.T) {
	shared(t, 3, func(t *testing.T, c *cluster) {
		h := c.share("a", "x", whole)
		ctx, cancelFirst := context.WithCancel(t.Context())
		first := c.call(ctx, "b", "x", reader)
		wait(10 * time.Millisecond)
		other := c.call(t.Context(), "c", "x", reader)
		wait(10 * time.Millisecond)
		c.network.Stall("a", "b")
		c.release(h)
		earlier := other.in(t)

		ctx, cancelWriter := context.WithCancel(t.Context())
		writer := c.call(ctx, "b", "x", whole)
		late := c.call(t.Context(), "b", "x", reader)
		cancelWriter()
		<-writer.done
		cancelFirst()
		<-first.done
		c.network.Heal("a", "b")
		if later := late.in(t); later.Token() <= earlier.Token() {
			t.Errorf("token %d for a call that began after token %d was returned", later.Token(), earlier.Token())
		}
	})
}

// withoutSharers removes the sharers from every TOKEN that arrives.
type withoutSharers struct {
	node.Transport
	node.Handler
}

func (w withoutSharers) Start(h node.Handler) error {
	w.Handler = h
	return w.Transport.Start(w)
}

func (w withoutSharers) Receive(name algo.PeerName, l node.Link, packets []node.Packet) {
	for i := range packets {
		if m, ok := packets[i].Message.(relay.Token); ok {
			m.Inside = nil
			packets[i].Message = m
		}
	}
	w.Handler.Receive(name, l, packets)
}

// A TOKEN that omits a reader of its receiver lets no writer of that peer in beside the reader.
func TestTokenOmitsReader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, "relay", 3)
		defer c.close()
		c.wrap = func(t node.Transport) node.Transport { return withoutSharers{Transport: t} }
		c.crash("b")
		c.start("b")
		wait(time.Minute)
		inside := c.share("b", "x", reader)
		c.release(c.share("a", "x", reader))
		writer := c.call(t.Context(), "b", "x", whole)
		if wait(time.Second); !writer.waits() {
			t.Fatal("the writer is inside beside the reader")
		}
		c.release(inside)
		c.release(writer.in(t))
		wait(time.Minute)
	})
}

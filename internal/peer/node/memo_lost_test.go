package node_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/algo/relay"
	"github.com/conchlock/conch/internal/jobs/memo"
	"github.com/conchlock/conch/internal/peer/node"
	"github.com/conchlock/conch/internal/rpc/fault"
)

// A voter that has lost its disk, and cannot store at first what the others tell it, has all of
// that in the end (rule 25).
func TestMemoFetchedTwice(t *testing.T) {
	for fails := range 4 {
		synctest.Test(t, func(t *testing.T) {
			c := newCluster(t, "relay", 3)
			defer c.close()
			h := c.acquire("a", "x")
			c.disks["b"].failNext(1000) // so that only a and c have the note
			if err := setNote(h, "one"); err != nil {
				t.Fatal(err)
			}
			wait(time.Minute)
			c.disks["b"].failNext(0)
			h.Release()
			c.crash("c")
			c.disks["c"].gone, c.disks["c"].fails = true, fails
			c.start("c")
			wait(time.Minute)
			c.crash("a")
			wait(time.Minute)
			h = c.acquire("b", "x")
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			if m, err := h.Recall(ctx); err != nil || string(m.Note()) != "one" {
				t.Errorf("after %d failures the note is %q, %v", fails, m.Note(), err)
			}
		})
	}
}

// oldest is a transport to peers of which some run a version without memos.
type oldest struct {
	node.Transport
	peers string
}

func (o oldest) Start(h node.Handler) error { return o.Transport.Start(oldestContact{h, o.peers}) }

type oldestContact struct {
	node.Handler
	peers string
}

func (o oldestContact) Contact(c node.Contact) {
	c.Forgets = strings.Contains(o.peers, string(c.Peer))
	o.Handler.Contact(c)
}

// Receive leaves out what an older version does not say.
func (o oldestContact) Receive(name algo.PeerName, l node.Link, packets []node.Packet) {
	for i := range packets {
		if !strings.Contains(o.peers, string(name)) {
			break
		}
		switch m := packets[i].Message.(type) {
		case relay.Vote:
			m.Memo = nil
			packets[i].Message = m
		case relay.Renewed:
			m.Memo = nil
			packets[i].Message = m
		}
	}
	o.Handler.Receive(name, l, packets)
}

// While most voters are older, a note fails as well, and the error names one of them.
func TestMemoOlderVoters(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, "relay", 3)
		defer c.close()
		c.wrap = func(t node.Transport) node.Transport { return oldest{t, "bc"} }
		c.restart()
		wait(time.Minute)
		h := c.acquire("a", "x")
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		err := h.Remember(ctx, func(m *memo.Memo) error { return m.SetNote([]byte("one"), h.Token()) })
		if !errors.Is(err, fault.ErrNotesUnsupported) {
			t.Errorf("a note: %v", err)
		}
		if _, err := h.Recall(ctx); !errors.Is(err, fault.ErrNotesUnsupported) {
			t.Errorf("the present note: %v", err)
		}
	})
}

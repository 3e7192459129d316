package node_test

import (
	"context"
	"errors"
	"math"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/jobs/memo"
	"github.com/conchlock/conch/internal/peer/node"
	"github.com/conchlock/conch/internal/rpc/fault"
	"github.com/conchlock/conch/view"
)

// Free has room for everything, unless the disk refuses memos.
func (d *disk) Free() (uint64, bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.fails > 0 {
		return 0, true
	}
	return math.MaxUint64, true
}

// wantRefused sets a note, and demands that it is refused within a limit.
func (c *cluster) wantRefused(h *node.Hold, limit time.Duration) {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(c.t.Context(), limit)
	defer cancel()
	if err := h.Remember(ctx, func(m *memo.Memo) error { return m.SetNote([]byte("refused"), h.Token()) }); !errors.Is(err, fault.ErrNotesFull) {
		c.t.Fatalf("a note that no majority can store: %v", err)
	}
}

func (c *cluster) wantWarning(name algo.PeerName, want string) {
	c.t.Helper()
	if got := c.nodes[name].Memos.Status().Warning; !strings.Contains(got, want) || want == "" && got != "" {
		c.t.Errorf("%s warns %q, want %q", name, got, want)
	}
}

// Full disks fail writers and readers, and are told before anybody writes. All is well again
// when there is room.
func TestFullDisks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, "relay", 3)
		defer c.close()
		h := c.acquire("a", "x")
		c.disks["b"].failNext(math.MaxInt)
		c.disks["c"].failNext(math.MaxInt)
		changed := c.nodes["b"].Views.Changed("")
		wait(3 * time.Second)
		<-changed
		c.wantWarning("b", "less than 32 MiB left")
		c.wantRefused(h, 3*time.Second)
		c.wantNote(h, "")
		c.wantWarning("a", "")
		c.wantWarning("b", "cannot store notes and job records: no space left on device")
		c.release(h)
		wait(time.Minute)

		h = c.acquire("a", "x") // The new term finds the refused note on the disk of a.
		ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
		defer cancel()
		if _, err := h.Recall(ctx); !errors.Is(err, fault.ErrNotesFull) {
			t.Errorf("reading a note that cannot be confirmed: %v", err)
		}
		c.release(h)
		reader := c.share("a", "x", algo.Share{Take: 1, Of: 2})
		if _, err := reader.Recall(ctx); !errors.Is(err, fault.ErrNoteUncertain) {
			t.Errorf("reading it with a share: %v", err)
		}
		c.release(reader)

		c.disks["b"].failNext(0)
		wait(time.Minute)
		c.wantWarning("b", "")
		if err := setNote(c.acquire("c", "x"), "room"); err != nil {
			t.Errorf("with room at two voters: %v", err)
		}
	})
}

// One full disk is enough to fail a writer if the voter that could take its place is down.
func TestFullDiskAndDeadVoter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, "relay", 3)
		defer c.close()
		h := c.acquire("a", "x")
		wait(time.Second) // Until b has heard that c is newborn, it abstains (rule 7).
		c.disks["b"].failNext(math.MaxInt)
		c.crash("c")
		wait(time.Minute)
		c.wantRefused(h, 3*time.Second)
	})
}

// A disk that does not answer counts as one that fails.
func TestHangingDisks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, "relay", 3)
		defer c.close()
		c.disks["b"].stores, c.disks["c"].stores = time.Minute, time.Minute
		c.wantRefused(c.acquire("a", "x"), 15*time.Second)
		c.wantWarning("b", "the disk has not answered for 10s")
		wait(time.Minute)
		c.wantWarning("b", "")
	})
}

// A voter that has lost its disk names the voter without which it cannot recover.
func TestBlankVoterWarns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, "relay", 3)
		defer c.close()
		c.crash("b")
		c.crash("c")
		c.disks["b"].gone = true
		c.start("b")
		c.wantWarning("b", "") // It has not asked anybody yet.
		wait(time.Minute)
		c.wantWarning("b", "notes and jobs wait for voter c")
		c.disks["c"].gone = true
		c.start("c")
		wait(time.Minute)
		if s := c.nodes["b"].Memos.Status(); s.Blank || s.Warning != "" {
			t.Errorf("with all voters up: %+v", s)
		}
	})
}

// A store warns well before it is full. A peer without a vote has none.
func TestStoreNearlyFull(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, "relay", 2, "a")
		defer c.close()
		c.crash("a")
		text := strings.Repeat("m", algo.MaxMemo)
		c.disks["a"].memos = make(map[string]algo.Memo)
		for i := range 64 << 20 / algo.MaxMemo * 85 / 100 {
			c.disks["a"].memos["lock"+strconv.Itoa(i)] = algo.Memo{Number: 1, Text: text}
		}
		c.start("a")
		c.wantWarning("a", "take 85% of its store")
		if s := c.nodes["b"].Memos.Status(); s != (view.Store{}) {
			t.Errorf("a peer without a vote has the store %+v", s)
		}
	})
}

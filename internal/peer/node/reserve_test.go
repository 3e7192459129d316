package node_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/jobs/memo"
	"github.com/conchlock/conch/internal/peer/node"
	"github.com/conchlock/conch/internal/rpc/fault"
)

// preload restarts the voter a with memos of some MiB more, whose names have the given format.
func (c *cluster) preload(format string, mebibytes int) {
	c.crash("a")
	if c.disks["a"].memos == nil {
		c.disks["a"].memos = make(map[string]algo.Memo)
	}
	text := strings.Repeat("m", algo.MaxMemo)
	for i := range mebibytes << 20 / algo.MaxMemo {
		c.disks["a"].memos[fmt.Sprintf(format, i)] = algo.Memo{Number: 1, Text: text}
	}
	c.start("a")
}

// The reserve of a full store is for jobs that have a record, and half of it for those outside the
// heaviest prefix.
func TestReserve(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, "relay", 1)
		defer c.close()
		var keys int
		run := func(h *node.Hold) error {
			keys++
			return h.Remember(t.Context(), func(m *memo.Memo) error {
				return m.Complete(memo.Run{Key: fmt.Sprint(keys), At: time.Now()}, h.Token(), time.Now())
			})
		}
		note := func(h *node.Hold) error { keys++; return setNote(h, strings.Repeat("n", keys)) }
		writes := []struct {
			lock  string
			write func(*node.Hold) error
		}{{"backup", run}, {"backup", note}, {"bill-job", run}, {"noted", note}}
		for _, step := range []struct{ more, accepted int }{{0, 4}, {64, 3}, {8, 2}, {8, 0}} {
			c.preload("bill-%d-"+fmt.Sprint(keys), step.more)
			for i, w := range writes {
				h := c.acquire("a", w.lock)
				if err := w.write(h); errors.Is(err, fault.ErrNotesFull) != (i >= step.accepted) || err != nil && i < step.accepted {
					t.Errorf("with %d MiB, write %d to %s: %v", c.nodes["a"].Memos.Status().Used>>20, i, w.lock, err)
				}
				c.release(h)
			}
			if step.more > 0 {
				h := c.acquire("a", "new")
				if err := run(h); !errors.Is(err, fault.ErrNotesFull) {
					t.Errorf("a job without a record: %v", err)
				}
				c.release(h)
			}
		}
	})
}

func TestWarningNamesHeaviestPrefix(t *testing.T) {
	for want, load := range map[string]map[string]int{
		"bill-":      {"bill-%05d": 50, "backup/%d": 5},
		"app/notes/": {"app/notes/%d": 40, "app/jobs/%d": 15},
		"lock":       {"lock1%04d": 55},
		"zähler.":    {"a%d": 15, "m%d": 15, "zähler.%d": 25},
		"70":         {"7%04x": 25, "8%04x": 20, "9%04x": 10},
	} {
		synctest.Test(t, func(t *testing.T) {
			c := newCluster(t, "relay", 1)
			defer c.close()
			for format, size := range load {
				c.preload(format, size)
			}
			c.wantWarning("a", fmt.Sprintf("most room is %q", want))
		})
	}
}

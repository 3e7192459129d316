package lock

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/internal/sys/command"
	"github.com/conchlock/conch/internal/sys/env"
	"github.com/conchlock/conch/internal/testkit/holdkind"
	"github.com/conchlock/conch/internal/testkit/longtest"
	"github.com/conchlock/conch/view"
)

func lastRun(t *testing.T, at *conch.Peer, job string) view.Entry {
	t.Helper()
	h, err := at.History(t.Context(), job)
	if err != nil || len(h.Runs) == 0 {
		t.Fatalf("got %+v, %v", h, err)
	}
	return h.Runs[len(h.Runs)-1]
}

// One voter's disk is bad throughout. A long lease also outlasts a time in which all are.
func TestOutputIsRecordedWithBadDisks(t *testing.T) {
	t.Parallel()
	holdkind.Virtual(t, func(t *testing.T, kind holdkind.Kind) {
		c := kind.Cluster(t, 3)
		env.Open(c).SetFull("c", true)
		code, text := playStart(t.Context(), t, c.Client("a"), kind, "x --once 1", func() command.Result {
			if kind == holdkind.Lease {
				env.Open(c).SetFull("b", true)
				time.AfterFunc(10*time.Second, func() { env.Open(c).SetFull("b", false) })
			}
			return command.Result{Code: 3, Output: []byte("page 1\nno paper\n")}
		})
		if e := lastRun(t, c.Peer("b"), "x"); code != 3 || text != "" || e.Output != "page 1\nno paper" || e.Error != `the command said "page 1 no paper"` {
			t.Errorf("exit code %d, %q, %+v", code, text, e)
		}
	})
}

// The store and its reserve for jobs fill up while the command runs.
func TestFullStoreTakesFailureWithoutOutput(t *testing.T) {
	t.Parallel()
	longtest.SkipUnlessDeep(t)
	synctest.Test(t, func(t *testing.T) {
		c := holdkind.Lease.Cluster(t, 1)
		p, name := c.Peer("a"), func(i int) string { return fmt.Sprintf("bill-%05d", i) }
		for i := range 5000 {
			if err := p.Mutex(name(i)).Do(t.Context(), func(context.Context, conch.Token) error { return nil }, conch.Once("1")); err != nil {
				t.Fatal(err)
			}
		}
		fill := func(i, size int) int {
			for ; ; i++ {
				if err := p.SetNote(t.Context(), name(i), 0, make([]byte, size), conch.Request{By: "root"}); errors.Is(err, conch.ErrNotesFull) {
					return i
				} else if err != nil {
					t.Fatal(err)
				}
			}
		}
		code, text := playStart(t.Context(), t, c.Client("a"), holdkind.Lease, "bill-job --once 1", func() command.Result {
			fill(5000, conch.MaxNote)
			fill(fill(0, conch.MaxNote), 16)
			return command.Result{Code: 3, Output: []byte(strings.Repeat("page ", 1000) + "no paper")}
		})
		if e := lastRun(t, p, "bill-job"); code != 3 || text != "" || e.Output != "" || !strings.HasSuffix(e.Error, `no paper"`) {
			t.Errorf("exit code %d, %q, %+v", code, text, e)
		}
	})
}

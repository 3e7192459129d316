package apitest

import (
	"context"
	"errors"
	"fmt"
	"os"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/conchtest"
	"github.com/conchlock/conch/internal/testkit/holdkind"
	"github.com/conchlock/conch/view"
)

// A waiter is told who holds the lock, although the holder has set no label. When its peer is cut
// off, it is told that instead.
func TestWaitIsExplained(t *testing.T) {
	t.Parallel()
	host, err := os.Hostname()
	if err != nil {
		t.Fatal(err)
	}
	for name, at := range map[string]func(*conchtest.Cluster, string) conch.Locks{
		"peer":   func(c *conchtest.Cluster, name string) conch.Locks { return c.Peer(name) },
		"client": func(c *conchtest.Cluster, name string) conch.Locks { return c.Client(name) },
	} {
		t.Run(name, func(t *testing.T) {
			holdkind.Virtual(t, func(t *testing.T, kind holdkind.Kind) {
				c := kind.Cluster(t, 3)
				hold, err := kind.Mutex(t, at(c, "b"), "x").Lock(t.Context())
				if err != nil {
					t.Fatal(err)
				}
				defer hold.Unlock()
				waiter := kind.Mutex(t, at(c, "a"), "x")
				explained := func(wait time.Duration) string {
					var seen atomic.Pointer[view.Lock]
					ctx, cancel := context.WithTimeout(t.Context(), wait)
					defer cancel()
					if _, err := waiter.Lock(ctx, conch.WithProgress(func(_ int, l view.Lock) { seen.Store(&l) })); err == nil || seen.Load() == nil {
						t.Fatalf("Lock returned %v, and reported %v", err, seen.Load())
					}
					return seen.Load().Explain(time.Now())
				}
				who := fmt.Sprintf(`[^;]*@%s \(process %d, [^;]*\)`, regexp.QuoteMeta(host), os.Getpid())
				held, blocked := "held by "+who+" for 3s, through peer b", "no majority: b and c are down"
				renewed, reserved := "reserved by "+who+" until it is released or no longer renewed", "reserved for another .m by "+who
				want := map[holdkind.Kind]struct{ behind, cutOff string }{
					holdkind.Plain: {held, blocked},
					holdkind.Lease: {renewed, reserved + "; " + blocked},
					holdkind.Step:  {held + "; " + renewed, reserved + "; " + blocked},
				}[kind]
				if got := explained(3 * time.Second); !regexp.MustCompile("^" + want.behind + "$").MatchString(got) {
					t.Errorf("behind a holder: %s", got)
				}
				c.Cut("a")
				if got := explained(time.Minute); !regexp.MustCompile("^" + want.cutOff + "$").MatchString(got) {
					t.Errorf("cut off: %s", got)
				}
				c.Heal()
			})
		})
	}
}

// A reader that gives up hears of the waiting writer, and not of the reader that holds the lock.
func TestReaderIsToldOfWriter(t *testing.T) {
	t.Parallel()
	for writerAt, want := range map[string]string{"a": "prune.* waits for the whole lock", "b": "a writer"} {
		t.Run("the writer is at "+writerAt, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := conchtest.New(t, 3)
				holdOf(t, c.Peer("a").RWMutex("data").RLocker().With(conch.WithLabel("backup")))
				go func() { _, _ = c.Peer(writerAt).Mutex("data").Lock(t.Context(), conch.WithLabel("prune")) }()
				<-time.After(time.Second)

				for _, reader := range []*conch.RWMutex{c.Peer("a").RWMutex("data"), c.Client("a").RWMutex("data")} {
					ctx, cancel := context.WithTimeout(t.Context(), time.Second)
					_, waited := reader.RLock(ctx)
					cancel()
					_, tried := reader.TryRLock(t.Context())

					for _, err := range []error{waited, tried} {
						if text := fmt.Sprint(err); !regexp.MustCompile(want).MatchString(text) || strings.Contains(text, "backup") {
							t.Errorf("the reader is told: %s", text)
						}
					}
				}
			})
		})
	}
}

// The cause of a loss has no advice that only the author of a client can follow.
func TestLossHasNoWordsOfProtocol(t *testing.T) {
	t.Parallel()
	protocol := regexp.MustCompile(`ticket|higher move|resume|let the hold go|visit|open a new one`)
	for name, fail := range map[string]func(*conchtest.Cluster){
		"its peer is cut off": func(c *conchtest.Cluster) { c.Cut("a") },
		"its peer stops":      func(c *conchtest.Cluster) { c.Stop("a") },
		"its peer crashes":    func(c *conchtest.Cluster) { c.Crash("a") },
		"it restarts alone":   func(c *conchtest.Cluster) { c.Crash("b"); c.Crash("c"); c.Restart("a") },
		"all voters forget it": func(c *conchtest.Cluster) {
			c.Wipe("a")
			c.Wipe("b")
			c.Wipe("c")
			c.Restart("a")
			c.Restart("b")
			c.Restart("c")
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := conchtest.New(t, 3)
				hold := holdOf(t, c.Client("a").Mutex("x"))
				<-time.After(3 * time.Second)

				fail(c)
				<-time.After(time.Minute)
				cause := context.Cause(hold.Context())
				t.Log(cause)
				if !errors.Is(cause, conch.ErrLost) || protocol.MatchString(cause.Error()) {
					t.Errorf("the holder is told: %v", cause)
				}
			})
		})
	}
}

// WithRecordProgress is silent in the queue, and reports a wait for the job's record.
func TestRecordProgress(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var calls atomic.Int32
		wait := func(m *conch.Mutex) int32 {
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			if _, err := m.Lock(ctx, conch.Once("k"), conch.WithRecordProgress(func(int, view.Lock) { calls.Add(1) })); err == nil {
				t.Fatal("the job has not waited")
			}
			return calls.Swap(0)
		}
		taken, k := conchtest.New(t, 1).Peer("a").Mutex("x"), newKeeper()
		holdOf(t, taken)
		k.stalls = true
		if queued, stalled := wait(taken.With(conch.WithProgress(func(int, view.Lock) {}))), wait(k.mutex()); queued != 0 || stalled != 1 {
			t.Errorf("%d calls in the queue, and %d while the voters stall", queued, stalled)
		}
	})
}

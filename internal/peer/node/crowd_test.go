package node_test

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch/internal/hold/locker"
	"github.com/conchlock/conch/internal/trace"
)

// A waiting reader costs the peers a few steps, however many others wait, and whether it enters or gives up.
func TestReadersCostFewSteps(t *testing.T) {
	const readers = 1200 // More than can hold at once.
	for name, x := range map[string]struct {
		peers  int
		giveUp bool
	}{"enter": {1, false}, "enter at two peers": {2, false}, "give up": {1, true}} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				events := new(counter)
				nodes := counted(t, "relay", events, "a", "b", "c")
				defer closeAll(t, nodes)
				writer, err := nodes[2].Acquire(t.Context(), "x", locker.Request{})
				if err != nil {
					t.Fatal(err)
				}

				var all sync.WaitGroup
				cancels := make([]context.CancelFunc, readers)
				for i := range readers {
					var ctx context.Context
					ctx, cancels[i] = context.WithCancel(t.Context())
					all.Go(func() {
						if h, err := nodes[i%x.peers].Acquire(ctx, "x", locker.Request{Share: reader}); err == nil {
							wait(time.Duration(1+i) * time.Microsecond)
							_ = h.Release() // The count of exits shows a loss.
						}
					})
					synctest.Wait()
				}
				wantExits := 1 + readers
				if x.giveUp {
					wantExits = 1
					for _, cancel := range cancels {
						cancel()
						synctest.Wait()
					}
				}
				if err := writer.Release(); err != nil {
					t.Fatal(err)
				}
				all.Wait()
				if exits := len(events.of(trace.Exit)); exits != wantExits {
					t.Errorf("%d holds have ended, want %d", exits, wantExits)
				}

				// Each step moves the Lamport clock.
				if _, err := nodes[0].Acquire(t.Context(), "y", locker.Request{}); err != nil {
					t.Fatal(err)
				}
				entries := events.of(trace.Enter)
				steps := entries[len(entries)-1].Clock - entries[0].Clock
				messages := len(events.of(trace.Receive))
				t.Logf("%d steps and %d messages for %d readers", steps, messages, readers)
				if steps > 6*readers || messages > 6*readers {
					t.Error("that is too many")
				}
			})
		})
	}
}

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

// A waiting reader costs its peer a few steps, however many others wait, and whether it enters or gives up.
func TestReadersCostFewSteps(t *testing.T) {
	const readers = 1200 // More than can hold at once.
	for name, giveUp := range map[string]bool{"enter": false, "give up": true} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				events := new(counter)
				nodes := counted(t, "relay", events, "a", "b")
				defer closeAll(t, nodes)
				writer, err := nodes[1].Acquire(t.Context(), "x", locker.Request{})
				if err != nil {
					t.Fatal(err)
				}

				var all sync.WaitGroup
				cancels := make([]context.CancelFunc, readers)
				for i := range readers {
					var ctx context.Context
					ctx, cancels[i] = context.WithCancel(t.Context())
					all.Go(func() {
						if h, err := nodes[0].Acquire(ctx, "x", locker.Request{Share: reader}); err == nil {
							wait(time.Duration(1+i) * time.Microsecond)
							_ = h.Release() // The count of exits shows a loss.
						}
					})
					synctest.Wait()
				}
				wantExits := 1 + readers
				if giveUp {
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
				t.Logf("%d steps for %d readers", steps, readers)
				if steps > 5*readers {
					t.Error("that is too many")
				}
			})
		})
	}
}

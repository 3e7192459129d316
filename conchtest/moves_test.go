package conchtest

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/client"
)

// A job that has lost its lock cannot change the note. Here its program asks for a
// move shortly before its lease ends, and is then not heard from. A later holder comes and goes.
func TestLostHoldCannotWriteByToken(t *testing.T) {
	for name, restart := range map[string]bool{"lower numbers": false, "higher numbers": true} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
				defer cancel()
				must := func(err error) {
					t.Helper()
					if err != nil {
						t.Fatal(err)
					}
				}
				eager := func(c *client.Config) { c.Eager = true }
				cluster := New(t, 6, func(c *conch.Config) { c.Voters = []string{"a", "b", "c"} })
				job := cluster.Client("d,e", eager)
				first, err := job.Mutex("import").Lock(ctx)
				must(err)
				if restart { // From then on c offers higher numbers than a and b.
					cluster.Crash("c")
					cluster.Restart("c")
					time.Sleep(10 * time.Second)
					cluster.world.SetCut("c", "f", true)
					cluster.world.SetCut("b", "e", true)
				}
				time.Sleep(time.Second)
				cluster.CutClient(job)
				cluster.Crash("d")
				done := make(chan struct{})
				go func() {
					defer close(done)
					time.Sleep(time.Until(first.Deadline().Add(-600 * time.Millisecond)))
					cluster.world.Delay(300*time.Millisecond, 300*time.Millisecond)
					cluster.HealClient(job)
					time.Sleep(300 * time.Millisecond)
					cluster.CutClient(job)
					time.Sleep(800 * time.Millisecond)
					cluster.world.Delay(0, 0)
				}()
				second, err := cluster.Client("f", eager).Mutex("import").Lock(ctx)
				must(err)
				must(second.SetNote(ctx, []byte("second")))
				must(second.Unlock())
				<-done
				time.Sleep(100 * time.Millisecond)
				if first.Context().Err() == nil {
					t.Fatal("two holders")
				}

				// This is conch note set in a process that the first job has started.
				wrote := cluster.Peer("a").SetNote(ctx, "import", first.Token(), []byte("first"), conch.Request{By: "test"})
				third, err := cluster.Peer("a").Mutex("import").Lock(ctx)
				must(err)
				defer third.Unlock()
				note, err := third.Note(ctx)
				must(err)
				if wrote == nil || string(note) != "second" {
					t.Errorf("hold %d was lost, and hold %d has come and gone. SetNote with token %d returns %v, and the next holder reads %q",
						first.Token(), second.Token(), first.Token(), wrote, note)
				}
			})
		})
	}
}

// A hold that has moved in time can be used by its token at once.
func TestMovedHoldWritesByToken(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster := New(t, 3)
		hold, err := cluster.Client("a,b", func(c *client.Config) { c.Eager = true }).Mutex("import").Lock(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		defer hold.Unlock()
		cluster.Stop("a")
		time.Sleep(time.Second)
		ctx, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
		defer cancel()
		if err := cluster.Peer("c").SetNote(ctx, "import", hold.Token(), []byte("4711"), conch.Request{By: "test"}); err != nil {
			t.Fatal(err)
		}
	})
}

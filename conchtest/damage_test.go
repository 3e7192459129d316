package conchtest

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch"
)

// The voter b stores a note, stops in good order, and finds its records damaged. The writer still counts
// on b, so b must not fetch the records before the write has had time to reach a second voter.
func TestDamageAfterCleanStop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx := t.Context()
		cluster := New(t, 4, func(c *conch.Config) { c.Voters = []string{"a", "b", "c"} })
		hold, err := cluster.Peer("d").Mutex("x").Lock(ctx)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := hold.Note(ctx); err != nil {
			t.Fatal(err)
		}
		cluster.world.SetCut("d", "a", true)
		cluster.world.SetCut("d", "c", true)
		wrote := make(chan error)
		go func() { wrote <- hold.SetNote(ctx, []byte("new")) }()
		time.Sleep(100 * time.Millisecond)
		cluster.world.SetCut("d", "b", true)
		cluster.Stop("b")
		cluster.world.DropRecords("b")
		cluster.Restart("b")
		time.Sleep(time.Second)
		cluster.world.SetCut("d", "a", false)
		if err := <-wrote; err != nil {
			t.Fatal(err)
		}
		cluster.Crash("d")
		time.Sleep(time.Minute)
		cluster.Stop("a")
		next, err := cluster.Peer("c").Mutex("x").Lock(ctx)
		if err != nil {
			t.Fatal(err)
		}
		defer next.Unlock()
		if note, err := next.Note(ctx); string(note) != "new" {
			t.Errorf("the next holder reads %q, %v", note, err)
		}
	})
}

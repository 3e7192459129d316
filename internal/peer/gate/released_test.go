package gate_test

import (
	"testing"
	"time"

	"github.com/conchlock/conch"
)

func TestPruneReleased(t *testing.T) {
	t.Parallel()
	released := conch.Pruning{Released: true}
	// Each case stops c, so that some voters keep an empty memo.
	for name, release := range map[string]func(c cluster){
		"c has missed the hold": func(c cluster) {
			c.Stop("c")
			c.want(c.lock(c.at("a"), conch.WithLease(time.Hour)).Unlock(), nil)
		},
		"c has missed the release": func(c cluster) {
			r := c.at("a").Reservation("build")
			c.want(r.Acquire(c.soon(), time.Hour), nil)
			pass(time.Second)
			c.Stop("c")
			c.releases(r, true)
		},
		"only c has not erased the memo": func(c cluster) {
			c.want(c.lock(c.at("a"), conch.WithLease(time.Hour)).Unlock(), nil)
			pass(time.Second)
			c.Stop("c")
		},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, func(c cluster) {
				used := func() (bytes int64) {
					pass(4 * ttl)
					for _, p := range c.Peers() {
						bytes += p.Status().Store.Used
					}
					return bytes
				}
				c.want(c.Peer("a").Mutex("reserved").Reservation("build").Acquire(c.soon(), time.Hour), nil)
				c.want(c.Peer("a").SetNote(c.soon(), "noted", 0, []byte("note"), operator), nil)
				before := used()
				release(c)
				pass(4 * ttl)
				_, err := c.Client("d").Prune(c.soon(), released, operator)
				c.want(err, conch.ErrIncomplete)
				if c.Restart("c"); used() == before {
					t.Fatal("the released lock takes no room")
				}
				pruned, err := c.Client("d").Prune(c.soon(), released, operator)
				if after := used(); err != nil || pruned.Removed != 1 || after != before {
					t.Errorf("got %+v, %v; the stores have %d bytes, want %d", pruned, err, after, before)
				}
			})
		})
	}
}

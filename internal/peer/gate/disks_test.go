package gate_test

import (
	"testing"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/internal/sys/env"
)

// Only a and b store the reservation. Then b and c are a majority in which nobody knows of it.
func TestBlankVoterLetsNobodyIn(t *testing.T) {
	run(t, func(c cluster) {
		c.want(c.Peer("a").Mutex("sets the mark").Reservation("build").Acquire(c.soon(), time.Hour), nil)
		pass(2 * ttl)
		c.Cut("c")
		c.want(c.at("a").Reservation("build").Acquire(c.soon(), time.Hour), nil)
		c.Crash("a")
		c.Crash("b")
		c.Stop("b")
		env.Open(c.Cluster).DropRecords("b")
		c.Restart("b")
		c.Heal()
		c.Settle()
		holder, reader := c.rival(c.at("c")), c.rival(c.Peer("d").RWMutex("x").RLocker())
		c.waits(holder, 4*ttl)
		c.Restart("a")
		c.waits(holder, 4*ttl)
		c.waits(reader, 0)
		c.releases(c.at("b").Reservation("build"), true)
		for range 2 {
			select {
			case h := <-holder:
				c.want(h.Unlock(), nil)
			case h := <-reader:
				c.want(h.Unlock(), nil)
			case <-time.After(ttl):
				c.t.Fatal("a rival still waits after the release")
			}
		}
	})
}

func TestFailingDisks(t *testing.T) {
	both(t, func(c cluster, at func(string) *conch.Mutex) {
		fail := func(full bool) {
			env.Open(c.Cluster).SetFull("a", full)
			env.Open(c.Cluster).SetFull("b", full)
		}
		owner := at("d").Reservation("build")
		c.want(owner.Acquire(c.soon(), time.Hour), nil)
		lease := c.lock(c.Client("d").Mutex("leased"), conch.WithLease(4*ttl))
		c.want(c.lock(c.Peer("c").Mutex("released"), conch.WithLease(time.Hour)).Unlock(), nil)
		c.want(c.Peer("c").SetNote(c.soon(), "noted", 0, []byte("note"), operator), nil)

		fail(true)
		rival, heir := c.rival(at("c")), c.rival(c.Peer("b").Mutex("leased"))
		c.want(owner.Renew(c.soon(), time.Hour), conch.ErrNotesFull)
		_, err := owner.Release(c.soon())
		c.want(err, conch.ErrNotesFull)
		_, err = c.Peer("b").ForceUnlock(c.soon(), "x", conch.Force{Now: true}, operator)
		c.want(err, conch.ErrNotesFull)
		c.waits(heir, 6*ttl)
		c.want(lease.Unlock(), conch.ErrLost)
		for _, peer := range c.Peers() {
			for _, plain := range []string{"new", "noted", "released"} {
				c.want(c.lock(peer.Mutex(plain)).Unlock(), nil)
			}
		}
		c.waits(rival, 0)

		fail(false)
		c.want(c.enters(heir, 6*ttl).Unlock(), nil)
		c.waits(rival, ttl)
		c.releases(owner, true)
		c.want(c.enters(rival, ttl).Unlock(), nil)
		c.tries(at("a"), nil, conch.WithLease(time.Hour))
	})
}

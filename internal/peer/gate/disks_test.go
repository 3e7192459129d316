package gate_test

import (
	"testing"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/internal/hold/locker"
	"github.com/conchlock/conch/internal/jobs/memo"
	"github.com/conchlock/conch/internal/jobs/reservation"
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
		owner := at("d").Reservation("build")
		c.want(owner.Acquire(c.soon(), time.Hour), nil)
		lease := c.lock(c.Client("d").Mutex("leased"), conch.WithLease(4*ttl))
		c.want(c.lock(c.Peer("c").Mutex("released"), conch.WithLease(time.Hour)).Unlock(), nil)
		c.want(c.Peer("c").SetNote(c.soon(), "noted", 0, []byte("note"), operator), nil)

		c.setFull(true, "a", "b")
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

		c.setFull(false, "a", "b")
		c.want(c.enters(heir, 6*ttl).Unlock(), nil)
		c.waits(rival, ttl)
		c.releases(owner, true)
		c.want(c.enters(rival, ttl).Unlock(), nil)
		c.tries(at("a"), nil, conch.WithLease(time.Hour))
	})
}

// The disks take a write after they have refused it, while a rival keeps relay's token in use.
func TestReservationEndsAfterARefusedWrite(t *testing.T) {
	t.Parallel()
	const length = 30 * time.Second
	for name, write := range map[string]func(c cluster, v locker.PeerHold, fail func()) error{
		"renewal": func(c cluster, v locker.PeerHold, fail func()) error {
			fail()
			return v.Reserve(c.soon(), reservation.Change{Action: reservation.Renew, Selector: build, Length: length})
		},
		"second write of a removal": func(c cluster, v locker.PeerHold, fail func()) error {
			c.want(v.Reserve(c.soon(), change(reservation.Close)), nil)
			pass(time.Second) // The third voter stores the first write, too.
			fail()
			return v.Remember(c.soon(), func(m *memo.Memo) error { m.Reservation = nil; return nil })
		},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, func(c cluster) {
				c.want(c.at("a").Reservation("build").Acquire(c.soon(), length), nil)
				rival, v := c.rival(c.at("a")), c.visit(reservation.ToVisit)
				c.want(write(c, v, func() { c.setFull(true, "a", "b", "c") }), conch.ErrNotesFull)
				c.want(v.Release(), nil)
				c.waits(rival, time.Second)
				c.setFull(false, "a", "b", "c")
				c.enters(rival, length+2*ttl)
			})
		})
	}
}

func (c cluster) setFull(full bool, peers ...string) {
	for _, peer := range peers {
		env.Open(c.Cluster).SetFull(peer, full)
	}
}

// While the token is away, a later sharer may read an older note than the one that turns up afterwards
// (rule 39 of relay).
func TestSharerLearnsNoNoteFromALaterToken(t *testing.T) {
	run(t, func(c cluster) {
		writer := c.lock(c.at("c"))
		c.setFull(true, "a", "b")
		c.want(writer.SetNote(c.soon(), []byte("only at c")), conch.ErrNotesFull)
		c.want(writer.Unlock(), nil)
		pass(3 * ttl)
		share := func(peer string) *conch.Hold { return c.lock(c.Peer(peer).RWMutex("x").RLocker()) }
		early := share("c")
		c.want(share("b").Unlock(), nil)
		pass(4 * ttl)
		c.setFull(false, "a", "b")
		pass(ttl)
		if note, err := share("c").Note(c.soon()); string(note) != "only at c" {
			c.t.Fatalf("the failed write has not turned up: %q, %v", note, err)
		}
		_, err := early.Note(c.soon())
		c.want(err, conch.ErrNoteUncertain)
	})
}

package gate_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/hold/locker"
	"github.com/conchlock/conch/internal/jobs/memo"
	"github.com/conchlock/conch/internal/jobs/reservation"
	"github.com/conchlock/conch/internal/peer/node"
	"github.com/conchlock/conch/internal/sys/env"
)

// These tests check what the proof of reservations assumes of the code. proof/README.md lists the
// assumptions, and the lemmas R1 to R5.

// memoAt returns the newest memo of the lock x that a peer knows.
func (c cluster) memoAt(peer string) algo.Memo {
	return env.Open(c.Peer(peer)).Node.Views.Look("x").Memo
}

// awaitErasure waits until the voters have no memo at all.
func (c cluster) awaitErasure() {
	c.t.Helper()
	pass(4 * ttl)
	for _, p := range c.Peers() {
		if used := p.Status().Store.Used; used != 0 {
			c.t.Fatalf("%s still stores %d bytes", p.Name(), used)
		}
	}
}

// keepsOut checks that no kind of caller at these peers gets the lock, and that its former owner cannot go on.
func (c cluster) keepsOut(peers ...string) {
	c.t.Helper()
	for _, peer := range peers {
		c.tries(c.at(peer), conch.ErrTaken)
		c.tries(c.at(peer), conch.ErrTaken, conch.WithLease(time.Hour))
		_, err := c.Peer(peer).RWMutex("x").RLock(c.within(time.Second))
		c.want(err, context.DeadlineExceeded)
		c.want(c.at(peer).Reservation("former").Renew(c.soon(), time.Hour), conch.ErrNotReserved)
	}
}

func (c cluster) replaceVoter(old, next string) {
	c.t.Helper()
	c.Add(next)
	pass(ttl)
	_, err := c.Peer(next).ChangeVoters(c.within(time.Minute), conch.Change{Remove: old, Add: next}, operator, nil)
	c.want(err, nil)
}

// R1 to R4. The disk of c has refused the release, so its copy would come back if the others erased theirs first.
func TestLemmasHoldAfterAnErasure(t *testing.T) {
	t.Parallel()
	for name, event := range map[string]func(c cluster){
		"nothing else":        func(cluster) {},
		"the voters restart":  func(c cluster) { c.restartVoters(c.Stop, 0) },
		"the voters crash":    func(c cluster) { c.restartVoters(c.Crash, 0) },
		"a disk is full":      func(c cluster) { c.setFull(true, "b") },
		"a voter is replaced": func(c cluster) { c.replaceVoter("c", "e") },
		"a store is lost": func(c cluster) {
			c.Stop("b")
			env.Open(c.Cluster).DropRecords("b")
			c.Restart("b")
		},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, func(c cluster) {
				former := c.at("a").Reservation("former")
				c.want(former.Acquire(c.soon(), time.Hour), nil)
				pass(time.Second)
				c.setFull(true, "c")
				c.releases(former, true)
				erased := c.memoAt("a").Number
				pass(4 * ttl)
				c.Crash("c")
				c.setFull(false, "c")
				c.Restart("c")
				pass(3 * ttl)
				c.tries(c.at("c"), nil, conch.WithLease(time.Hour))
				c.awaitErasure()
				event(c)
				pass(3 * ttl)

				h := c.lock(c.Client("d").Mutex("x"), conch.WithLease(time.Hour))
				c.want(h.SetNote(c.soon(), []byte("note")), nil)
				pass(3 * ttl) // The next holds get the memo from the disks.
				if token, written := algo.Token(h.Token()), c.memoAt("a").Number; erased == 0 || token <= erased || written <= token {
					t.Errorf("the erased memo %d is followed by token %d and memo %d", erased, token, written)
				}
				c.keepsOut("a", "b", "d")
				c.want(h.Unlock(), nil)
				c.wantNote(c.lock(c.at("b")))
			})
		})
	}
}

// R3. Each reservation begins at another stage of the erasure that follows a long lease.
func TestErasureSparesALaterReservation(t *testing.T) {
	run(t, func(c cluster) {
		r := c.at("b").Reservation("build")
		for after := time.Duration(0); after < 3*ttl; after += ttl / 2 {
			c.tries(c.at("a"), nil, conch.WithLease(time.Hour))
			pass(after)
			c.want(r.Acquire(c.soon(), time.Hour), nil)
			pass(4 * ttl)
			c.keepsOut("c")
			c.releases(r, true)
		}
		c.awaitErasure()
	})
}

// moveSilently starts a step at a peer, writes a note, holds up that peer's messages, and moves the step to b.
// The first peer then closes the reservation, because it takes the step's program for frozen.
func (c cluster) moveSilently(peer string) (moved *node.Hold) {
	c.t.Helper()
	c.want(c.at(peer).Reservation("build").Acquire(c.soon(), time.Hour), nil)
	first := env.Open(c.Peer(peer))
	step, err := first.Acquire(c.soon(), "x", locker.Request{Claim: reservation.Claim{Purpose: reservation.ToStep, Selector: build}})
	c.want(err, nil)
	silent := locker.Program{Renewed: func() {}, Present: func() <-chan struct{} { return nil }, Seen: func() bool { return true }}
	ticket, err := step.(locker.PeerHold).Ticket(c.soon(), silent)
	c.want(err, nil)
	c.want(step.Remember(c.soon(), func(m *memo.Memo) error { return m.SetNote([]byte("note"), step.Token()) }), nil)

	for _, voter := range []string{"a", "b", "c"} {
		if voter != peer {
			env.Open(c.Cluster).CutOneWay(peer, voter, true)
			env.Open(c.Cluster).CutOneWay(voter, peer, true)
		}
	}
	ticket.Move++
	moved, err = env.Open(c.Peer("b")).Node.Resume(c.soon(), "x", locker.Move{Ticket: ticket, Program: silent, Step: true, Owner: build.Owner}, locker.Request{})
	c.want(err, nil)
	left, err := first.Node.HoldOf(c.soon(), "x", step.Token(), node.Seen)
	c.want(err, nil)
	c.want(left.Reserve(c.within(time.Second), change(reservation.Remove)), context.DeadlineExceeded)
	return moved
}

// R4 and R5. The late close turns up only if nothing else was written, and it has the confirmed note.
func TestCloseThroughASilentStepLosesNoWrite(t *testing.T) {
	t.Parallel()
	for renews, want := range map[bool]error{true: nil, false: conch.ErrNotReserved} {
		t.Run(fmt.Sprint("renews=", renews), func(t *testing.T) {
			run(t, func(c cluster) {
				moved := c.moveSilently("a")
				if renews {
					c.want(moved.Reserve(c.soon(), change(reservation.Renew)), nil)
				}
				c.want(moved.Release(), nil)
				pass(3 * ttl)
				c.Heal()
				c.Stop("c") // So each hold hears of the copy at a.
				pass(3 * ttl)
				r := c.at("a").Reservation("build")
				c.want(r.Renew(c.soon(), time.Hour), want)
				c.keepsOut("a", "b")
				c.releases(r, true)
				c.wantNote(c.lock(c.at("b")))
			})
		})
	}
}

// R4 and R5. The spare's links deliver its write when the voters no longer have the memo that outranks it.
func TestLateWriteUndoesNoErasure(t *testing.T) {
	run(t, func(c cluster) {
		moved := c.moveSilently("d")
		c.want(errors.Join(moved.Reserve(c.soon(), change(reservation.Remove)), moved.Release()), nil)
		c.want(c.Peer("a").SetNote(c.soon(), "x", 0, nil, operator), nil)
		c.awaitErasure()
		c.Heal()
		c.awaitErasure()
		c.tries(c.at("d"), nil)
	})
}

// R1 to R4. Nothing renews the reservation, so the new voters have only what they have copied.
func TestLemmasHoldWithNewVoters(t *testing.T) {
	run(t, func(c cluster) {
		r := c.at("d").Reservation("build")
		c.want(r.Acquire(c.soon(), time.Hour), nil)
		first := c.lock(c.at("d"), conch.WithOwner("build"))
		c.want(errors.Join(first.SetNote(c.soon(), []byte("note")), first.Unlock()), nil)
		for _, pair := range [][2]string{{"a", "e"}, {"b", "f"}, {"c", "g"}} {
			c.replaceVoter(pair[0], pair[1])
		}
		c.keepsOut("d", "e", "f", "g")
		c.releases(r, true)
		next := c.lock(c.at("g"))
		if c.wantNote(next); next.Token() <= first.Token() {
			c.t.Errorf("token %d follows %d", next.Token(), first.Token())
		}
	})
}

// The model reads and writes a memo at one instant. Here, a renewal comes between the two.
func TestWritersInAHoldTakeTurns(t *testing.T) {
	run(t, func(c cluster) {
		r := c.at("a").Reservation("build")
		c.want(r.Acquire(c.soon(), 2*ttl), nil)
		step, renewed := c.visit(reservation.ToStep), make(chan error)
		c.want(step.Remember(c.soon(), func(m *memo.Memo) error {
			go func() { renewed <- r.Renew(c.soon(), time.Hour) }()
			pass(time.Second)
			return m.SetNote([]byte("note"), step.Token())
		}), nil)
		c.want(errors.Join(<-renewed, step.Release()), nil)
		pass(4 * ttl)
		c.wantNote(c.lock(c.at("b"), conch.WithOwner("build")))
	})
}

// Each write reaches only the disk of its own peer, so the next writer cannot know its number or nonce.
func TestFailedWritesShareNoNumberOrNonce(t *testing.T) {
	run(t, func(c cluster) {
		numbers, nonces, down := make(map[algo.Token]bool), make(map[uint64]bool), "d"
		c.Crash(down)
		for _, peer := range []string{"a", "b", "c", "a", "b"} {
			c.failBeginAt(peer, "build")
			c.Restart(down)
			if down != "d" {
				m := c.memoAt(down)
				r, _, err := memo.CutReservation([]byte(m.Text))
				if err != nil || r == nil || numbers[m.Number] || nonces[r.Nonce] {
					c.t.Fatalf("after %v and %v, memo %d of %s has %+v: %v", numbers, nonces, m.Number, down, r, err)
				}
				numbers[m.Number], nonces[r.Nonce] = true, true
			}
			down = peer
			pass(3 * ttl)
		}
	})
}

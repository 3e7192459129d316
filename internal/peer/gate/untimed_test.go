package gate_test

import (
	"testing"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/internal/hold/locker"
	"github.com/conchlock/conch/internal/jobs/memo"
	"github.com/conchlock/conch/internal/jobs/reservation"
	"github.com/conchlock/conch/internal/peer/gate"
	"github.com/conchlock/conch/internal/sys/env"
)

// The release overtakes the question that a refused caller has caused. If the gate then asked for a
// visit, that request would wait behind the first reader, and keep the second reader out.
func TestRefusedCallerCausesNoVisitAfterTheRelease(t *testing.T) {
	t.Parallel()
	for name, reserve := range map[string]func(c cluster) (release func()){
		"long lease": func(c cluster) func() {
			h := c.lock(c.at("a"), conch.WithLease(time.Hour))
			return func() { c.want(h.Unlock(), nil) }
		},
		"detached lock": func(c cluster) func() {
			owner := c.at("a").Reservation("build")
			c.want(owner.Acquire(c.soon(), time.Hour), nil)
			return func() { c.releases(owner, true) }
		},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, func(c cluster) {
				release, d := reserve(c), env.Open(c.Peer("d"))
				g := gate.New(d.Node, d.GateState, &countedVoters{Voters: d.Records, delay: time.Second})
				go g.Expire()
				for range 2 {
					_, err := g.Acquire(c.soon(), "x", locker.Request{Try: true})
					c.want(err, reservation.ErrReserved)
				}
				release()
				for range 2 {
					_, err := c.Peer("d").RWMutex("x").TryRLock(c.soon())
					c.want(err, nil)
					pass(2 * time.Second)
				}
			})
		})
	}
}

func TestVoterDoesNotAskAboutANonceThatItTimes(t *testing.T) {
	run(t, func(c cluster) {
		c.lock(c.at("a"), conch.WithLease(time.Hour))
		pass(time.Second)
		for name, want := range map[string]int64{"b": 0, "d": 1} {
			p := env.Open(c.Peer(name))
			voters := &countedVoters{Voters: p.Records}
			g := gate.New(p.Node, p.GateState, voters)
			go g.Expire()
			_, err := g.Acquire(c.soon(), "x", locker.Request{Try: true})
			c.want(err, reservation.ErrReserved)
			if pass(time.Second); voters.questions.Load() != want {
				t.Errorf("%s has asked %d questions, want %d", name, voters.questions.Load(), want)
			}
		}
	})
}

// leaveUntimed leaves a closed reservation of 30 s in relay's token, and none on the voters' disks.
func (c cluster) leaveUntimed() {
	c.want(c.at("a").Reservation("build").Acquire(c.soon(), 30*time.Second), nil)
	v := c.visit(reservation.ToVisit)
	c.want(v.Reserve(c.soon(), change(reservation.Close)), nil)
	pass(time.Second) // All three voters store the close, not only a majority.
	c.setFull(true, "a", "b", "c")
	c.want(v.Remember(c.soon(), func(m *memo.Memo) error { m.Reservation = nil; return nil }), conch.ErrNotesFull)
	pass(time.Second)
	c.want(v.Release(), nil)
	c.setFull(false, "a", "b", "c")
}

// The former owner's visits keep relay's token in use, and only the rival's tries cause reports. The
// rival is at a spare, which has to ask the voters.
func TestRareTriesEndAnUntimedReservation(t *testing.T) {
	run(t, func(c cluster) {
		c.leaveUntimed()
		for range 2 {
			c.visitFor(60)
			c.tries(c.at("d"), conch.ErrTaken)
		}
		c.visitFor(35)
		c.tries(c.at("b"), nil)
	})
}

// visitFor takes a visit every second, unless the reservation has ended.
func (c cluster) visitFor(seconds int) {
	visit := locker.Request{Claim: reservation.Claim{Purpose: reservation.ToVisit, Selector: build}}
	for range seconds {
		h, err := env.Open(c.Peer("a")).Acquire(c.soon(), "x", visit)
		if err != nil {
			c.want(err, conch.ErrNotReserved)
			return
		}
		c.want(h.Release(), nil)
		pass(time.Second)
	}
}

// The former owner's attempts keep relay's token in use, and the rival tries only once.
func TestRefusedStepsEndAnUntimedReservation(t *testing.T) {
	run(t, func(c cluster) {
		c.leaveUntimed()
		for range 60 {
			c.tries(c.at("a"), conch.ErrNotReserved, conch.WithOwner("build"))
			pass(time.Second)
		}
		c.tries(c.at("b"), nil)
	})
}

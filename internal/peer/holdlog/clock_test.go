package holdlog

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch/view"
)

// checkFirstHold plays a scene with two peers, which returns a time at which token 1 has held the lock x.
// The history of that time must list the hold, or have a gap.
func checkFirstHold(t *testing.T, scene func(w *world, a, b *modelPeer) time.Time) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 0)
		defer w.close()
		w.pass(time.Hour)
		at := scene(w, w.peers[0], w.peers[1])
		w.pass(time.Hour)

		past := w.ask(view.HoldsQuery{Lock: "x", Since: at, Until: at.Add(time.Minute)})
		if hold := (modelHold{lock: "x", token: 1}); !hold.isListedIn(&past) && len(past.Gaps) == 0 {
			t.Errorf("the hold is hidden without a gap: %+v", past)
		}
	})
}

// record adds an entry about the lock x.
func (p *modelPeer) record(e Entry) {
	e.At, e.Lock = p.cfg.Now(), "x"
	p.log.Add(e)
	synctest.Wait()
}

// crashAfterAnEntry lets a peer die so that its gap begins only now.
func (w *world) crashAfterAnEntry(p *modelPeer) {
	p.log.Add(Entry{At: p.cfg.Now(), Since: p.cfg.Now(), Event: Lost, Lock: "y", Token: 1, Kind: "lock"})
	w.stop(p, false)
}

func TestReservationThatOutlastsTheErrorOfItsStart(t *testing.T) {
	for _, laterStep := range []time.Duration{0, 2 * time.Second} {
		checkFirstHold(t, func(w *world, a, _ *modelPeer) time.Time {
			since := time.Now().Add(10 * time.Minute)
			a.record(Entry{Event: Held, Kind: Reservation, Token: 1, Since: since})
			w.pass(2 * time.Minute)
			at := time.Now()

			w.pass(time.Hour)
			a.record(Entry{Event: Released, Kind: Reservation, Token: 1, Since: since})
			a.wrong.Store(int64(laterStep))
			w.pass(time.Second)
			return at
		})
	}
}

// A reservation keeps its wrong start, even if it ends after the clock was corrected.
func TestSuccessorWithASlowClockEndsNoHold(t *testing.T) {
	for kind, event := range map[string]Event{"leader": Released, Reservation: Held} {
		checkFirstHold(t, func(w *world, a, b *modelPeer) time.Time {
			a.record(Entry{Event: Held, Kind: "leader", Token: 1, Since: time.Now()})
			w.pass(50 * time.Minute)
			at := time.Now()
			w.pass(10 * time.Minute)
			w.crashAfterAnEntry(a)

			b.wrong.Store(int64(-30 * time.Minute))
			w.pass(20 * time.Second)
			successor := Entry{Event: event, Kind: kind, Token: 2, Since: b.cfg.Now()}
			b.record(successor)
			w.start(a)
			b.wrong.Store(0)

			if event == Held {
				w.pass(time.Minute)
				b.record(successor.as(Released))
			}
			return at
		})
	}
}

func TestMovedHoldWhoseTicketHasAWrongStart(t *testing.T) {
	checkFirstHold(t, func(w *world, a, b *modelPeer) time.Time {
		a.wrong.Store(int64(-72 * time.Hour))
		w.pass(time.Second)
		since := a.cfg.Now()
		w.pass(5 * time.Second)
		a.record(Entry{Event: LetGo, Kind: "lock", Token: 1, Since: since})
		b.record(Entry{Event: Held, Kind: "lock", Token: 1, Move: 1, Since: since})

		w.pass(10 * time.Minute)
		at := time.Now()
		w.pass(10 * time.Minute)
		w.crashAfterAnEntry(b)

		w.pass(20 * time.Second)
		a.record(Entry{Event: Lost, Kind: "lock", Token: 2, Since: a.cfg.Now()})
		w.start(b)
		a.wrong.Store(0)
		return at
	})
}

// The dead leader's peer stays away for hours, so only the successors say until when the hold can have lasted.
func TestClockStepLetsNoDeadHoldLinger(t *testing.T) {
	for step, successors := range map[time.Duration]uint64{2 * time.Second: 1, time.Hour: 2} {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(t, 0)
			defer w.close()
			a, b := w.peers[0], w.peers[1]
			a.record(Entry{Event: Held, Kind: "leader", Token: 1, Since: time.Now()})
			w.stop(a, false)
			for i := range successors {
				w.pass(time.Minute)
				b.record(Entry{Event: Released, Kind: "leader", Token: 2 + i, Since: b.cfg.Now()})
				b.wrong.Store(int64(step))
				w.pass(time.Second)
			}
			w.pass(3 * time.Hour)
			at := time.Now()
			w.pass(time.Hour)
			w.start(a)

			past := w.ask(view.HoldsQuery{Lock: "x", Since: at, Until: at})
			if len(past.Holds) > 0 {
				t.Errorf("after a step of %s, got %+v", step, past.Holds)
			}
		})
	}
}

// Release 0.15 has counted the start back from the moment of waking, but has dated the loss by the end of the lease.
func TestSuspendedHoldThatBeginsAfterItsEnd(t *testing.T) {
	checkFirstHold(t, func(w *world, a, _ *modelPeer) time.Time {
		at := time.Now()
		w.pass(8 * time.Hour)
		a.log.Add(Entry{At: at.Add(10 * time.Second), Event: Lost, Lock: "x", Kind: "lock", Token: 1, Since: time.Now()})
		return at
	})
}

func TestLateStartMakesNoGapLongBeforeIt(t *testing.T) {
	for name, scene := range map[string]func(w *world, a *modelPeer){
		"suspended in a later run": func(w *world, a *modelPeer) {
			w.stop(a, true)
			w.start(a)
			w.pass(8 * time.Hour)
			a.log.Add(Entry{At: time.Now().Add(-time.Hour), Event: Lost, Lock: "x", Kind: "lock", Token: 1, Since: time.Now()})
		},
		"moved to a clock that was corrected": func(w *world, a *modelPeer) {
			a.wrong.Store(int64(-5 * time.Hour))
			w.pass(time.Second)
			a.record(Entry{Event: Held, Kind: "leader", Token: 1, Move: 1, Since: time.Now()})
			a.wrong.Store(0)
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(t, 0)
			defer w.close()
			w.pass(time.Hour)
			at := time.Now()
			w.pass(3 * time.Hour)
			scene(w, w.peers[0])
			w.pass(time.Hour)

			past := w.ask(view.HoldsQuery{Lock: "x", Since: at, Until: at})
			if len(past.Gaps) > 0 {
				t.Errorf("%s: got %+v", name, past.Gaps)
			}
		})
	}
}

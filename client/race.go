package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/conchlock/conch/internal/backoff"
)

// raceTime bounds a race, and so the connections that pile up at a peer that hangs.
const raceTime = 10 * time.Second

// race looks for a target that answers. Its attempts overlap, as in Happy Eyeballs: a slow
// one keeps its chance, and none has to wait for TCP to repeat a lost packet.
type race[T any] struct {
	targets  []target
	stagger  backoff.Backoff                   // It yields the head start of each attempt.
	patience func(connected int) time.Duration // It may ask for a longer one. See Client.patience.
	link     func(target) *link
	try      func(context.Context, *link) (T, error)
	discard  func(T) // It gets the results that came too late.
}

// run tries the targets in order, and returns the first result. While an attempt hangs, it
// goes round again. It fails when all targets were tried and no attempt is left.
func (r race[T]) run(within context.Context) (none T, _ error) {
	ctx, cancel := context.WithTimeout(within, raceTime)
	defer cancel()
	type outcome struct {
		index int
		link  *link
		value T
		err   error
	}
	outcomes, errs := make(chan outcome), make([]error, len(r.targets))
	running := make(map[*link]time.Time)
	attempt := func(index int, l *link) {
		value, err := r.try(ctx, l)
		select {
		case outcomes <- outcome{index, l, value, err}:
		case <-ctx.Done():
			if err == nil {
				r.discard(value)
			}
		}
	}
	end, _ := ctx.Deadline() // Each target must get its turn, because the next race begins with the same one.
	turn := time.Until(end) / time.Duration(len(r.targets)+1)
	next := time.NewTimer(0)
	defer next.Stop()
	for started, failed := 0, 0; failed < max(started, len(r.targets)) && ctx.Err() == nil; {
		select {
		case <-next.C:
			if r.waits(running, turn) {
				next.Reset(min(r.stagger.Min, r.stagger.Max)) // A growing pause would overshoot the turn.
				continue
			}
			index := started % len(r.targets)
			l := r.link(r.targets[index])
			running[l] = time.Now()
			go attempt(index, l)
			started++
			next.Reset(r.stagger.Next())
		case o := <-outcomes:
			if o.err == nil {
				return o.value, nil
			}
			delete(running, o.link)
			if !errors.Is(o.err, context.DeadlineExceeded) {
				errs[o.index] = o.err
			}
			if failed++; started < len(r.targets) {
				next.Reset(0)
			}
		case <-ctx.Done():
		}
	}
	return none, cmp.Or(context.Cause(within), r.failure(errs))
}

// waits reports whether the attempts that began at these times get more time before the next one.
// None gets more than a turn.
func (r race[T]) waits(running map[*link]time.Time, turn time.Duration) bool {
	connected, youngest := 0, raceTime
	for l, began := range running {
		switch l.stage.Load() {
		case stageOpened: // It has its answer. If it still runs, it lets the other targets go first.
			return false
		case stageDialed:
			connected++
		}
		youngest = min(youngest, time.Since(began))
	}
	return youngest < min(r.patience(connected), turn)
}

// failure returns the refusal of a peer if there is one, and otherwise the errors of all targets.
func (r race[T]) failure(errs []error) error {
	for i, err := range errs {
		if err == nil {
			errs[i] = fmt.Errorf("%w at %s within %s", ErrNoPeer, r.targets[i], raceTime)
		} else if !errors.Is(err, ErrNoPeer) {
			return err
		}
	}
	return errors.Join(slices.CompactFunc(errs, func(a, b error) bool { return a.Error() == b.Error() })...)
}

// handshakeGap is the least time between two handshakes that a throttle admits to one target.
const handshakeGap = 250 * time.Millisecond

// throttle spaces out the handshakes of one or several races. Dialing often is cheap. But when packets get
// through again, a handshake for each dial would swamp the peer at the worst moment.
type throttle struct {
	recent sync.Map
	spread func() time.Duration // If it is set, each gap is longer by a random part of its result.
}

// admits reports whether a new connection may be used. A nil throttle admits all.
func (th *throttle) admits(t target) bool {
	if th == nil {
		return true
	}
	_, busy := th.recent.LoadOrStore(t, true)
	if !busy {
		gap := handshakeGap
		if th.spread != nil {
			gap += rand.N(th.spread() + 1)
		}
		time.AfterFunc(gap, func() { th.recent.Delete(t) })
	}
	return !busy
}

// busy reports whether admits would refuse now. A dial that reaches a slow peer only to be refused
// here would make that peer slower still.
func (th *throttle) busy(t target) bool {
	if th == nil {
		return false
	}
	_, busy := th.recent.Load(t)
	return busy
}

// newBackoff returns the pauses between attempts that have failed.
func newBackoff() backoff.Backoff {
	return backoff.Backoff{Min: 20 * time.Millisecond, Max: time.Second}
}

// newStagger returns the head starts in a race on which no hold depends.
func newStagger() backoff.Backoff {
	return backoff.Backoff{Min: 150 * time.Millisecond, Max: time.Second}
}

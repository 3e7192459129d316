package client

import (
	"context"
	"errors"
	"runtime"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/client/internal/failover"
	"github.com/conchlock/conch/internal/jobs/reservation"
	"github.com/conchlock/conch/internal/sys/clock"
)

// This file drives the failover machine. Whichever goroutine has an event takes the step, with c.mu
// held. An action that waits runs in a goroutine of its own, and reports its result as an event.

// call is a Dial or KeepAlive action that is under way.
type call struct {
	cancel  context.CancelFunc
	link    *link    // It is set while a Dial offers its connection, and nil again if that is adopted.
	session *session // The Dial has opened it, if it is not nil.
}

// step gives an event to the machine, and carries out its actions. The caller holds c.mu.
func (c *Client) step(e failover.Event) {
	if c.ctx.Err() != nil {
		return
	}
	now := failover.Time(c.clock())
	actions, wake := c.machine.Step(now, e)
	if wake < c.armed { // A timer that fires too early is set again, so short holds do not touch it.
		c.armed = wake
		c.timer.Reset(max(clock.Timer(wake-now), time.Millisecond))
	}
	lost := c.perform(actions)
	for _, h := range lost {
		c.step(failover.Event{Kind: failover.Lost, Hold: h.number})
	}
}

// tick first yields to the goroutines that have an answer to report. In a program that is short of CPU
// time, Go runs timers before those, and the machine would blame the peer for the delay.
func (c *Client) tick() {
	runtime.Gosched()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.armed = failover.Never
	c.step(failover.Event{Kind: failover.Tick})
}

// perform carries out actions. It returns the holds that the guard has ended before the machine knew.
func (c *Client) perform(actions []failover.Action) (lost []*hold) {
	for _, a := range actions {
		switch s, h := c.sessions[a.Session], c.holds[a.Hold]; a.Kind {
		case failover.Resolve:
			c.work.Go(c.resolve)
		case failover.Dial:
			c.start(a.Call, func(ctx context.Context) { c.dial(ctx, a, s) })
		case failover.Adopt:
			c.adopt(c.calls[a.Call], s)
		case failover.Abort:
			c.finish(a.Call)
		case failover.Unreachable:
			c.unreachable()
		case failover.KeepAlive:
			s.sent = a.Call
			c.start(a.Call, func(ctx context.Context) { s.keepAlive(ctx, a) })
		case failover.Watch:
			c.work.Go(s.watch)
		case failover.Disconnect:
			s.broken = true
			c.changed.announce()
		case failover.Retire:
			c.session = nil
			s.stopServing()
		case failover.Close:
			delete(c.sessions, a.Session)
			s.stop()
			c.work.Go(s.discard)
		case failover.AskTicket:
			first := !h.roaming
			h.roaming = true
			c.work.Go(func() { h.askTicket(first) })
		case failover.Resume:
			if !h.moveTo(s, a.Move) {
				lost = append(lost, h)
			}
		case failover.Extend:
			if !h.extend(algo.Instant(a.Until)) {
				lost = append(lost, h)
			}
		case failover.Strand:
			h.strand()
		case failover.End:
			h.lose()
		}
	}
	return lost
}

// start runs an action that the machine may abort. The caller holds c.mu.
func (c *Client) start(number int, run func(context.Context)) {
	ctx, cancel := context.WithCancel(c.ctx)
	c.calls[number] = &call{cancel: cancel}
	c.work.Go(func() { run(ctx) })
}

// finish cancels and forgets such an action. The caller holds c.mu.
func (c *Client) finish(number int) {
	if running := c.calls[number]; running != nil {
		running.cancel()
		delete(c.calls, number)
	}
}

// live returns the current session once it has a connection. It fails when the search has tried all
// addresses in vain, but a patient caller waits on unless a peer has refused the client.
func (c *Client) live(ctx context.Context, patient bool) (*session, error) {
	c.mu.Lock()
	defer c.mu.Unlock()

	if !c.connected() {
		rounds := c.search.rounds
		removeCaller := c.search.addCaller()
		defer removeCaller()
		if !c.dialed {
			warning := time.AfterFunc(reservation.ShortOutage, c.warnOfLongWait)
			defer warning.Stop()
		}

		c.step(failover.Event{Kind: failover.Want})
		c.await(ctx, &c.changed, func() bool {
			waitsOn := patient && errors.Is(c.search.failure, ErrNoPeer)
			givesUp := c.search.failedSince(rounds) && !waitsOn
			return c.connected() || givesUp
		})
	}

	switch {
	case c.ctx.Err() != nil:
		return nil, conch.ErrClosed
	case c.connected():
		return c.session, nil
	case ctx.Err() != nil:
		return nil, cause(ctx, c.search.failure)
	}
	return nil, c.search.failure
}

// warnOfLongWait is called when a call has waited for longer than a short outage lasts.
func (c *Client) warnOfLongWait() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.search.warnOnce()
}

// connected reports whether the client has a session with a connection. The caller holds c.mu.
func (c *Client) connected() bool { return c.session != nil && !c.session.broken }

// change wakes the goroutines that wait for something under c.mu. Its zero value is ready for use.
type change struct{ next chan struct{} }

func (c *change) announce() {
	if c.next != nil {
		close(c.next)
		c.next = nil
	}
}

// await waits until a condition is true, and checks it after each change. It returns false if ctx
// ends or the client is closed first. The caller holds c.mu, which is released while await waits.
func (c *Client) await(ctx context.Context, on *change, condition func() bool) bool {
	for ctx.Err() == nil && c.ctx.Err() == nil {
		if condition() {
			return true
		}
		if on.next == nil {
			on.next = make(chan struct{})
		}
		changed := on.next
		c.mu.Unlock()
		select {
		case <-changed:
		case <-ctx.Done():
		case <-c.ctx.Done():
		}
		c.mu.Lock()
	}
	return false
}

// announce wakes all that wait for the result of the search. The caller holds c.mu.
func (c *Client) announce() {
	c.changed.announce()
	for _, h := range c.holds {
		h.changed.announce()
	}
}

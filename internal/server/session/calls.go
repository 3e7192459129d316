package session

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/rpc/fault"
)

// Acquire begins a request, or joins the one that has the same ID. It does not wait: it calls
// answer exactly once, now or later, and answer must not block.
//
// If limit is positive, the call fails with fault.ErrNotAcquired after that time, and the last
// call that fails so ends the request. The function leave answers a call that still waits with
// the given error. The request then goes on, so that the client can repeat the call.
func (s *Session) Acquire(want Request, limit time.Duration, answer func(Lease, error)) (leave func(error)) {
	r, err := s.attach(want)
	if err != nil {
		answer(Lease{}, err)
		return func(error) {}
	}
	if want.Options.Try && !r.Options.Try { // The request would not end by itself.
		limit = time.Nanosecond
	}
	c := &call{s: s, r: r, answer: answer}
	c.await(limit)
	return c.leave
}

// call is one Acquire. Whoever takes it out of request.waiting must finish it.
type call struct {
	s      *Session
	r      *request
	answer func(Lease, error)
	timer  *time.Timer // It is nil without a limit.
}

// await finishes the call if it need not wait, and otherwise adds it to those that do.
func (c *call) await(limit time.Duration) {
	t := c.s.table
	t.mu.Lock()
	select {
	case <-c.r.done:
		t.mu.Unlock()
		c.finish(c.r.err)
		return
	default:
	}
	if t.stopped {
		t.mu.Unlock()
		c.finish(fault.ErrClosed)
		return
	}
	c.r.waiting = append(c.r.waiting, c)
	if limit > 0 {
		c.timer = time.AfterFunc(limit, func() { c.leave(fault.ErrNotAcquired) })
	}
	t.mu.Unlock()
}

// leave finishes the call with an error, if it still waits.
func (c *call) leave(why error) {
	c.s.table.mu.Lock()
	i := slices.Index(c.r.waiting, c)
	if i >= 0 {
		c.r.waiting = slices.Delete(c.r.waiting, i, i+1)
	}
	c.s.table.mu.Unlock()
	if i >= 0 {
		c.finish(why)
	}
}

// finish answers the call. The error is nil if its request was granted.
func (c *call) finish(err error) {
	if c.timer != nil {
		c.timer.Stop()
	}
	s, r := c.s, c.r
	now := s.table.cfg.Clock()
	if err == nil && errors.Is(r.hold.Err(), fault.ErrRevoked) {
		err = r.hold.Err()
	}
	var lease Lease
	if err == nil {
		var ok bool
		if lease, ok = s.lease(r, now); !ok {
			err = s.whyNoLease(r)
		}
	}
	s.detach(r, errors.Is(err, fault.ErrNotAcquired), now) // It must see the lease.
	if err == nil && r.Move != nil {
		err = r.explain(r.hold.Err())
	}
	c.answer(lease, err)
}

// whyNoLease returns the error for a call whose request was granted, but can have no lease. Unless
// the peer is stopping or the client has cancelled the request, the client may ask again.
func (s *Session) whyNoLease(r *request) error {
	s.table.mu.Lock()
	defer s.table.mu.Unlock()
	if s.table.stopped {
		return fault.ErrClosed
	}
	return cmp.Or(s.past.check(r.ID, r.Asked, s.client.Punctual), errCancelled)
}

// detach ends a call. If it has timed out, the request ends too, unless another call waits for it
// or the client already has a lease.
func (s *Session) detach(r *request, timedOut bool, now algo.Instant) {
	s.table.mu.Lock()
	r.calls--
	s.calls--
	s.live(now)
	r.left = now
	last := timedOut && r.calls == 0 && r.leaseEnd == 0 && s.requests[r.ID] == r
	if last {
		s.remove(r)
	} else if r.hold != nil {
		s.arm(s.lapses(r), now)
	}
	s.table.mu.Unlock()
	if last {
		s.abandon(r, errCancelled, false)
	}
}

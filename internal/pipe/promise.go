package pipe

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/hold/lease"
	"github.com/conchlock/conch/internal/hold/locker"
	"github.com/conchlock/conch/internal/rpc/fault"
	"github.com/conchlock/conch/internal/sys/clock"
)

const (
	// shortWait is the longest wait after which a grant comes with a promise. After a longer one, the program
	// may be frozen, and its clock may have drifted.
	shortWait = algo.Duration(250 * time.Millisecond)
	// confirmTime is how long a grant without a promise waits for its first keep.
	confirmTime = algo.Duration(2 * time.Second)
	// slowClock says that the program's clock may lose one part in so many. See package clock.
	slowClock = 12
)

// grant answers an acquire, given the result of its wait.
func (s *server) grant(c *call, h *hold, held *conch.Hold, isCheap bool, err error) (answer, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	h.held = held

	// A cancel or the end of the input may have crossed the grant. Their turn then gives the lock back.
	if h.ending {
		err = errCanceled
	}
	if err != nil {
		delete(s.holds, c.id)
		return answer{}, err
	}

	now := s.Clock()
	a := answer{Lock: held.Lock(), Token: uint64(held.Token()), Lowest: uint64(held.Lowest()), Key: held.Key(), Unfinished: held.Unfinished()}
	h.stage, h.ends = granted, now.Add(confirmTime)
	if isCheap && now.Sub(c.read) < shortWait {
		a.Valid = s.promise(c, h)
	}
	h.timer = time.AfterFunc(clock.Timer(time.Duration(h.ends.Sub(now))), func() { s.expire(h) })
	return a, nil
}

// promise passes the hold's deadline on, as milliseconds from the request. The program counts them from before
// it sent the request, so a delay in either direction only shortens its belief. The caller holds s.mu.
func (s *server) promise(c *call, h *hold) int64 {
	h.renewed = h.held.Renewed()

	// If this process is paused in between, the program's deadline is too early and ours too late.
	before := s.Clock()
	left := algo.Duration(time.Until(h.held.Deadline()))
	ends := s.Clock().Add(left)

	h.stage, h.ends = max(h.stage, promised), max(h.ends, ends)
	valid := before.Add(left).Sub(c.read)
	return max(0, time.Duration(valid-max(valid/slowClock, lease.Margin(valid))).Milliseconds())
}

// keepRequest asks for the next promise. It waits for news, so it also tells of a loss.
type keepRequest struct {
	head
	Of uint64 `json:"of"`
}

func (r *keepRequest) begin(s *server, c *call) (work, error) {
	h, err := s.holdOf(r.Of)
	if err != nil {
		return nil, err
	}

	c.waits = true
	renewed, toldAsked := h.renewed, h.toldAsked
	return func() (answer, error) {
		if renewed != nil {
			awaitNews(c.ctx, h.held, renewed, toldAsked)
		}
		return s.renew(c, h)
	}, nil
}

// awaitNews returns when a hold is renewed, is asked for, or ends.
func awaitNews(ctx context.Context, held *conch.Hold, renewed <-chan struct{}, toldAsked bool) {
	asked := held.Asked()
	if toldAsked {
		asked = nil
	}

	select {
	case <-renewed:
	case <-asked:
	case <-held.Context().Done():
	case <-ctx.Done():
	case <-time.After(held.TTL() / 2): // A program that has frozen since its request then keeps its lock for 1.5 TTLs at most.
	}
}

// renew answers a keep.
func (s *server) renew(c *call, h *hold) (answer, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	cause := context.Cause(h.held.Context())
	switch {
	case errors.Is(cause, conch.ErrLost):
		return answer{}, cause
	case h.expiry != nil:
		return answer{}, h.expiry
	case h.ending || c.ctx.Err() != nil:
		return answer{}, errCanceled
	}

	a := answer{Valid: s.promise(c, h)}
	if isClosed(h.held.Asked()) && !h.toldAsked {
		by, reason := h.held.AskedBy()
		a.AskedBy, a.Reason, h.toldAsked = cmp.Or(by, "somebody"), reason, true
	}
	return a, nil
}

// expire ends a hold whose latest promise has run out, as the cluster ends a lease.
func (s *server) expire(h *hold) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if left := h.ends.Sub(s.Clock()); left > 0 {
		h.timer.Reset(clock.Timer(time.Duration(left)))
		return
	}

	// A note on a hung disk would delay the release.
	for _, c := range s.calls {
		if c.of == h {
			c.cancel(errNoteLate)
		}
	}
	if h.ending {
		return
	}

	why := h.whyExpired()
	if s.inputEnded {
		why = locker.ProgramDied
	}
	h.expiry = context.Cause(h.held.Context())
	if !errors.Is(h.expiry, conch.ErrLost) {
		h.expiry = fault.Lost("%s", why)
	}

	if h.stage == granted {
		h.endUnasked(func() error { return s.giveBack(h, true) })
	} else {
		h.endUnasked(func() error { return h.lose(why) })
	}
}

var errNoteLate = fault.Errorf(context.DeadlineExceeded, "the voters have not answered before the deadline of the hold")

// These are the reasons for the end of a promise. The program has either missed a renewal, or there was none.
const (
	programLate = "its program has not renewed it in time, and may have been frozen or blocked"
	leaseLate   = "its lease was not renewed in time, so its program had to stop"
)

// whyExpired returns why the latest promise was not followed by another. The caller holds the server's mutex.
func (h *hold) whyExpired() string {
	if h.renewed != nil && !isClosed(h.renewed) {
		return leaseLate
	}
	return programLate
}

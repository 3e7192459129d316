package client

import (
	"cmp"
	"context"
	"sync"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/internal/fault"
	"github.com/conchlock/conch/internal/local"
	conchv1 "github.com/conchlock/conch/proto/conch/v1"
)

// releaseAttempts gets a Release past a broken connection, without waiting for a dead peer.
const releaseAttempts = 3

// Release implements locker.Hold. If no peer answers, the hold has still lasted as long as its
// lease: nobody else enters before that ends.
func (h *hold) Release() error {
	c := h.c
	c.mu.Lock()
	c.expire()
	earlier, released, l := h.Drop(context.Canceled), h.released, h.leg
	h.released = true
	// A lost hold is given back, too, because others and a stopping peer wait for it. But it
	// is never resumed.
	lost := earlier != nil
	movable, away := h.ticket != "" && !lost, !l.granted()
	c.mu.Unlock()
	if released {
		return earlier
	}
	ctx, cancel := context.WithTimeout(c.ctx, max(time.Duration(h.Until().Sub(c.clock())), tellTime))
	defer cancel()
	var answer *conchv1.ReleaseResponse
	if movable {
		answer = h.giveBackAnywhere(ctx, l, away)
	} else {
		answer = h.giveBack(ctx, l.s, lost)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if answer == nil || h.again { // An older peer takes a late Acquire for a new request.
		h.leg.s.tellLater(h.farewell(lost))
	}
	h.leg.s.remove(h)
	if answer.GetLost() {
		return cmp.Or(earlier, errLostThere)
	}
	return earlier
}

// giveBack tells a peer that the hold is over. It returns the answer, or nil if there is none.
func (h *hold) giveBack(ctx context.Context, s *session, lost bool) *conchv1.ReleaseResponse {
	for i := 0; i < releaseAttempts && ctx.Err() == nil; i++ {
		l := s.link()
		answer, err := s.release(ctx, l, h.id(), lost)
		if s.notice(err); !unanswered(err) || local.Unsent(err) && s.link() == l {
			return answer
		}
	}
	return nil
}

// giveBackAnywhere is giveBack for a hold with a ticket. If its peer is gone or does not have the
// hold, which away says, it resumes the hold only to free the lock.
func (h *hold) giveBackAnywhere(ctx context.Context, l *leg, away bool) *conchv1.ReleaseResponse {
	for range releaseAttempts {
		var avoid *session
		if !away {
			here, cancel := during(ctx, l.s.serving)
			answer := h.giveBack(here, l.s, false)
			cancel()
			if answer == nil {
				avoid = l.s
			} else if answer.GetLost() || !answer.GetLetGo() && !answer.GetEnded() {
				// Ended alone is not final: the Resume, or an answer with LetGo, may have been lost.
				return answer
			}
		}
		s, err := h.c.other(ctx, avoid)
		if err != nil {
			return nil
		}
		h.c.mu.Lock()
		l = h.moveTo(s)
		h.c.mu.Unlock()
		here, cancel := during(ctx, s.serving)
		_, err = h.resume(here, l)
		cancel()
		if refusedWith(err, fault.ErrRevoked) {
			return &conchv1.ReleaseResponse{Ended: true, Lost: true}
		}
		if err != nil && !temporary(err) {
			return nil
		}
		away = err != nil && !unanswered(err)
	}
	return nil
}

// endHolds ends all holds for Close, and gives back those with tickets through any peer. It waits
// for half a lease at most, which is enough to get past a silent peer. The holds that remain are
// left to session.close.
func (c *Client) endHolds() {
	var work sync.WaitGroup
	defer work.Wait()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.closed = true
	for s := range c.sessions {
		for h := range s.holds {
			h.released = true
			if h.Drop(conch.ErrClosed) != nil || h.ticket == "" {
				continue
			}
			l, away := h.leg, !h.leg.granted()
			work.Go(func() {
				ctx, cancel := context.WithTimeout(c.ctx, s.term()/2)
				defer cancel()
				if h.giveBackAnywhere(ctx, l, away) != nil {
					c.mu.Lock()
					defer c.mu.Unlock()
					h.leg.s.remove(h)
				}
			})
		}
	}
}

// farewell returns what ends the hold in its present session. The caller holds c.mu.
func (h *hold) farewell(lost bool) farewell {
	if h.leg.move == 0 {
		return farewell{wish: h.wish, lost: lost}
	}
	return farewell{holdID: h.id(), lost: lost}
}

// expire gives back the holds whose deadlines have passed. The caller holds c.mu.
func (c *Client) expire() {
	for _, expired := range c.guard.Expired(c.clock()) {
		if h := expired.(*hold); !h.released {
			h.released = true
			h.leg.s.tellLater(h.farewell(true))
			h.leg.s.remove(h)
		}
	}
}

// watchLeases calls expire whenever there is a reason, until the client is closed.
func (c *Client) watchLeases() {
	for {
		select {
		case <-c.expired:
			c.mu.Lock()
			c.expire()
			c.mu.Unlock()
		case <-c.ctx.Done():
			return
		}
	}
}

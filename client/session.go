package client

import (
	"context"
	"fmt"
	"maps"
	"strconv"
	"sync"
	"time"

	"connectrpc.com/connect/v2"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/clock"
	"github.com/conchlock/conch/internal/fault"
	"github.com/conchlock/conch/internal/lease"
	conchv1 "github.com/conchlock/conch/proto/conch/v1"
)

// session is what the peer keeps of this client. It has ended when the peer says
// that it does not know it, or may have ended because it heard nothing for the TTL.
//
// A wish is over when its caller gives up, when its hold is given back, or when a hold that
// was lost has reached the end of its lease. From then on the peer must not keep it. It is
// told at once; if it does not hear that, the wish is among those that are over until a sign
// of life has told it, or the session has ended. The call for that is Cancel: it is the last
// word on a wish, whatever the peer knows of it by then, and whatever comes late.
type session struct {
	c     *Client
	id    string
	ttl   time.Duration
	ctx   context.Context // ends with it, or with the client
	stop  context.CancelFunc
	news  chan struct{} // tells keepAlive that a sign of life may be due earlier
	guard *lease.Guard

	mu        sync.Mutex
	lastWish  uint64          // the id of the latest wish
	holds     map[*hold]bool  // not given back
	over      map[string]bool // wishes that are over, and the peer may not know; true: a hold that was lost
	shown     algo.Instant    // when the last sign of life was sent that was answered
	retry     algo.Instant    // none is sent before
	wakes     algo.Instant    // when the next is due
	ended     bool
	listening bool // It listens for news of its holds, or a timer will decide whether to.
}

func newSession(c *Client, id string, ttl time.Duration) *session {
	s := &session{
		c: c, id: id, ttl: ttl, news: make(chan struct{}, 1),
		holds: make(map[*hold]bool), over: make(map[string]bool), shown: c.clock(),
	}
	s.ctx, s.stop = context.WithCancel(c.ctx)
	s.guard = lease.NewGuard(c.clock, s.news)
	return s
}

// expire gives back the holds whose deadlines have passed. The caller holds s.mu.
func (s *session) expire() {
	for _, expired := range s.guard.Expired(s.c.clock()) {
		if h := expired.(*hold); s.holds[h] {
			delete(s.holds, h)
			s.tellLater(h.wish, true)
		}
	}
}

// wish returns the id of a new wish.
func (s *session) wish() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.lastWish++
	return strconv.FormatUint(s.lastWish, 10)
}

const (
	// nextMin is the least time between two signs of life; the shortest leases are 100 ms.
	nextMin = 5 * algo.Duration(time.Millisecond)
	// tick is how exact timers have to be.
	tick = time.Millisecond
)

// keepAlive shows signs of life until the session ends, and carries over what the
// peer says of the leases. The peer renews those by itself, but only an answer lets
// this program know.
func (s *session) keepAlive() {
	timer := time.NewTimer(clock.Timer(s.next()))
	defer timer.Stop()
	retry := newBackoff()
	for {
		select {
		case <-timer.C:
		case <-s.news:
		case <-s.ctx.Done():
			return
		}
		if s.next() < tick {
			if err := s.refresh(s.c.ctx); err == nil {
				retry.Reset()
			} else {
				s.mu.Lock()
				s.retry = s.c.clock().Add(algo.Duration(retry.Next()))
				s.mu.Unlock()
			}
		}
		timer.Reset(max(clock.Timer(s.next()), tick))
	}
}

// next says how long there is until the next sign of life: three in a TTL, three in what is
// left of each lease, and one soon if there is a wish that is over.
func (s *session) next() time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.expire()
	s.wakes = s.shown.Add(algo.Duration(s.ttl / 3))
	for h := range s.holds {
		if h.Cause() == nil {
			s.wakes = min(s.wakes, h.due)
		}
	}
	if len(s.over) > 0 {
		s.wakes = s.shown
	}
	s.wakes = max(s.wakes, s.shown.Add(nextMin), s.retry)
	return time.Duration(s.wakes.Sub(s.c.clock()))
}

// hurry has keepAlive look again at when the next sign of life is due.
func (s *session) hurry() {
	select {
	case s.news <- struct{}{}:
	default:
	}
}

// refresh shows one sign of life, and tells the peer which wishes are over.
func (s *session) refresh(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, s.ttl/3)
	defer cancel()
	s.mu.Lock()
	over := maps.Clone(s.over)
	holds := maps.Clone(s.holds) // The answer may not know of later ones.
	s.mu.Unlock()
	for id, lost := range over {
		if _, err := s.cancel(ctx, id, lost); err != nil {
			return err
		}
	}
	asked := s.c.clock()
	answer, err := s.ping(ctx)
	if err != nil {
		return err
	}
	leases := leasesOf(answer)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.shown = max(s.shown, asked)
	now := s.c.clock()
	for h := range holds {
		if l := leases[h.id()]; l != nil {
			h.extend(max(h.Until(), until(l)), now)
			h.report(l.GetAskedBy(), l.GetAskedReason(), nil)
		} else {
			h.lose(answer.GetEnded())
		}
	}
	return nil
}

// ping makes one call of KeepAlive.
func (s *session) ping(ctx context.Context) (*conchv1.KeepAliveResponse, error) {
	ctx, cancel := context.WithTimeout(ctx, s.ttl/3)
	defer cancel()
	answer, err := s.c.calls.KeepAlive(ctx, &conchv1.KeepAliveRequest{Session: s.id, AskedNs: int64(s.c.clock())})
	s.notice(err)
	return answer, err
}

// cancel tells the peer that a wish is over, and returns what it was waiting for.
func (s *session) cancel(ctx context.Context, id string, lost bool) (fault.Wait, error) {
	answer, err := s.c.calls.Cancel(ctx, &conchv1.CancelRequest{Session: s.id, RequestId: id, Lost: lost})
	s.notice(err)
	s.mu.Lock()
	defer s.mu.Unlock()
	if err == nil || !temporary(err) {
		delete(s.over, id)
		return fault.Wait{Peers: answer.GetWaitsFor(), Text: answer.GetWaiting()}, nil
	}
	s.tellLater(id, lost)
	return fault.Wait{}, err
}

// tellLater has the next sign of life come soon, and say that a wish is over. s.mu is held.
func (s *session) tellLater(id string, lost bool) {
	if !s.ended {
		s.over[id] = lost
		s.hurry()
	}
}

// giveUp tells the peer at once that a wish is over, and returns what it was waiting for.
func (s *session) giveUp(id string) fault.Wait {
	ctx, cancel := context.WithTimeout(s.c.ctx, tellTime)
	defer cancel()
	wait, _ := s.cancel(ctx, id, false) // A keep-alive repeats it if it fails.
	return wait
}

// notice ends the session if an error says that the peer does not know it any more.
func (s *session) notice(err error) {
	if err != nil && connect.CodeOf(err) == connect.CodeNotFound {
		s.c.forget(s)
		s.lose(fmt.Errorf("%w: %w", conch.ErrLost, s.c.explain(err)))
	}
}

// lose ends the session and all its holds.
func (s *session) lose(why error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ended {
		return
	}
	s.ended = true
	s.stop()
	for h := range s.holds {
		h.End(why)
	}
	s.over = nil
}

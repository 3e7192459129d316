package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"connectrpc.com/connect/v2"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/fault"
	conchv1 "github.com/conchlock/conch/proto/conch/v1"
)

// session is what one peer keeps of this client. New requests go to the current session. An
// earlier one is retired: it only serves the holds that it still has, and is closed after the
// last of them. A session has ended when the peer says that it does not know it.
//
// A request is over when its caller gives up, when its hold is given back, or when a lost hold
// has reached the end of its lease. The peer is told at once. If it does not answer, each
// keep-alive repeats that farewell.
type session struct {
	c     *Client
	id    string
	ttl   time.Duration
	limit atomic.Int64 // See term.
	extra atomic.Int64 // See grace.
	seeks throttle     // It lies before the attempts to find another peer.
	moves bool         // The peer knows tickets and keep-alives that wait.
	brief bool         // Its holds get tickets only when the peer stops. See Config.TTL.
	via   atomic.Pointer[link]
	news  chan struct{} // It tells keepAlive to look again at what is due.

	ctx, serving      context.Context // The first ends with the session, the second when it retires.
	stop, stopServing context.CancelFunc

	// The client's mutex protects the rest.
	lastWish uint64
	holds    map[*hold]bool
	over     map[farewell]bool
	listed   *conchv1.KeepAliveResponse // It is the latest answer with a numbered list, or nil.
	shown    algo.Instant               // The latest keep-alive that was answered was sent then.
	wakes    algo.Instant               // The next one is due then.
	doubted  bool                       // The next one is due at once, for example because a call has failed.
	aging    bool                       // A timer will call age.
	watching bool                       // It has started watch.
}

// farewell tells the peer that a request is over.
type farewell struct {
	wish string // It is the id of the request, or empty for a hold that was resumed.
	holdID
	lost bool
}

func newSession(c *Client, l *link, opened *conchv1.OpenResponse) *session {
	s := &session{
		c: c, id: opened.GetSession(), ttl: opened.GetTtl().AsDuration(), moves: opened.GetRoll() != nil,
		news: make(chan struct{}, 1), holds: make(map[*hold]bool), over: make(map[farewell]bool), shown: c.clock(),
	}
	s.follow(cmp.Or(opened.GetRoll().GetTtl().AsDuration(), s.ttl))
	s.noteGrace(opened.GetGrace().AsDuration())
	s.seeks.spread = s.spare
	s.brief = c.cfg.TTL != 0 && !c.cfg.Eager && s.ttl < opened.GetRoll().GetTtl().AsDuration()
	s.via.Store(l)
	s.ctx, s.stop = context.WithCancel(c.ctx)
	s.serving, s.stopServing = context.WithCancel(s.ctx)
	return s
}

func (s *session) link() *link { return s.via.Load() }

// term returns the length of the longest lease that the peer grants now.
func (s *session) term() time.Duration { return time.Duration(s.limit.Load()) }

// follow takes note of the TTL of the peers. The caller holds c.mu, unless the session is new.
func (s *session) follow(ttl time.Duration) {
	term := int64(min(s.ttl, ttl))
	if s.limit.Swap(term) == term {
		return
	}
	for h := range s.holds {
		h.expect(s, s.c.clock())
		h.announce()
	}
}

// wish returns the id of a new request.
func (s *session) wish() string {
	s.c.mu.Lock()
	defer s.c.mu.Unlock()
	s.lastWish++
	return strconv.FormatUint(s.lastWish, 10)
}

// has reports whether one of the holds matches. The caller holds c.mu.
func (s *session) has(matches func(*hold) bool) bool {
	for h := range s.holds {
		if matches(h) {
			return true
		}
	}
	return false
}

// remove takes out a hold that has moved on or was given back. The caller holds c.mu.
func (s *session) remove(h *hold) {
	delete(s.holds, h)
	if s.serving.Err() != nil {
		s.retire()
	}
}

// retire sends waiters and new requests to another session. The caller holds c.mu.
func (s *session) retire() {
	if s.c.session == s {
		s.c.session = nil
	}
	s.stopServing()
	if len(s.holds) == 0 {
		s.stop()
		signal(s.news)
	}
}

// notice draws the conclusions from a call that may have failed.
func (s *session) notice(err error) {
	if err == nil || errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded) {
		return
	}
	s.c.mu.Lock()
	defer s.c.mu.Unlock()
	// A load balancer has chosen another peer. What cannot move needs a connection to this one.
	astray := refusedWith(err, fault.ErrOtherPeer) && (len(s.over) > 0 || s.has(func(h *hold) bool { return h.ticket == "" }))
	if connect.CodeOf(err) == connect.CodeNotFound && !astray {
		s.stop()
		s.retire()
		for h := range s.holds {
			h.strand(h.leg, fmt.Errorf("%w: %w", conch.ErrLost, s.link().explain(err)))
		}
	} else if astray || unanswered(err) || refusedWith(err, fault.ErrClosed) {
		s.doubted = true
		signal(s.news)
	}
}

// tell sends a farewell, and returns what the request was waiting for.
func (s *session) tell(ctx context.Context, l *link, f farewell) (wait fault.Wait, err error) {
	if f.wish == "" {
		_, err = s.release(ctx, l, f.holdID, f.lost)
	} else {
		var answer *conchv1.CancelResponse
		answer, err = l.calls.Cancel(ctx, &conchv1.CancelRequest{Session: s.id, RequestId: f.wish, Lost: f.lost})
		wait = fault.Wait{Peers: answer.GetWaitsFor(), Text: answer.GetWaiting()}
	}
	s.c.mu.Lock()
	defer s.c.mu.Unlock()
	if err == nil || !temporary(err) {
		delete(s.over, f)
		return wait, nil
	}
	s.tellLater(f)
	return wait, err
}

// release makes one call of Release.
func (s *session) release(ctx context.Context, l *link, id holdID, lost bool) (*conchv1.ReleaseResponse, error) {
	return l.calls.Release(ctx, &conchv1.ReleaseRequest{Session: s.id, Lock: id.lock, Token: uint64(id.token), Lost: lost})
}

// tellLater leaves a farewell to the next keep-alive. The caller holds c.mu.
func (s *session) tellLater(f farewell) {
	s.over[f] = true
	signal(s.news)
}

// giveUp tells the peer at once that a request is over, and returns what it was waiting for.
func (s *session) giveUp(wish string) fault.Wait {
	ctx, cancel := context.WithTimeout(s.ctx, tellTime)
	defer cancel()
	wait, _ := s.tell(ctx, s.link(), farewell{wish: wish}) // A keep-alive repeats it if it fails.
	return wait
}

const (
	// tellTime is the least time that the peer gets to confirm the end of a request.
	tellTime = 250 * time.Millisecond
	// closeTime is how long it gets to confirm the end of a session.
	closeTime = 2 * time.Second
)

// close gives back the holds of the session, which must have ended, and closes it at the peer.
// That does not affect a hold that has moved on.
func (s *session) close() error {
	s.stop()
	s.c.mu.Lock()
	limit, farewells := closeTime, slices.Collect(maps.Keys(s.over))
	if len(s.holds) == 0 && (len(s.over) > 0 || s.doubted) {
		limit = tellTime // The peer has already failed to answer.
	}
	for h := range s.holds {
		if h.roaming { // Close alone would leave the lock taken until the lease ends.
			farewells = append(farewells, farewell{holdID: h.id()})
		}
	}
	s.c.mu.Unlock()
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	for _, f := range farewells {
		if _, err := s.tell(ctx, s.link(), f); err != nil {
			break
		}
	}
	l := s.link()
	defer l.close()
	_, err := l.calls.Close(ctx, &conchv1.CloseRequest{Session: s.id})
	return l.wire.Explain(err)
}

// discard closes a session without holds. If that fails, the session expires at the peer.
func (s *session) discard() { _ = s.close() }

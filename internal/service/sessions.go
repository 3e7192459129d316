package service

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/clock"
	"github.com/conchlock/conch/internal/env"
	"github.com/conchlock/conch/internal/fault"
	"github.com/conchlock/conch/internal/local"
	"github.com/conchlock/conch/internal/locker"
	"github.com/conchlock/conch/internal/rules"
	conchv1 "github.com/conchlock/conch/proto/conch/v1"
)

const (
	ttlDefault = 15 * time.Second
	ttlMin     = time.Second
	ttlMax     = time.Hour

	maxSessions  = 1 << 16 // at one peer
	maxWishes    = 1 << 10 // open, or granted and not given back, of one session
	maxWaits     = 1 << 16 // wishes that are open, of all sessions: each takes some 6 KB
	maxRequestID = 64      // bytes
	maxSilent    = 1 << 8  // sessions that have ended in silence, and are remembered
)

// sessions are what clients hold and want at this peer.
type sessions struct {
	peer    *conch.Peer
	cluster string
	queue   locker.Queue
	clock   func() algo.Instant
	access  access
	ttl     func() algo.Duration // no lease is told for longer: so long a peer waits after a crash
	name    string               // It is the name of the peer, and ends the ids of all sessions.
	run     string               // begins the ids of all sessions, and is new whenever the peer is started

	mu       sync.Mutex
	gate     gate
	byID     map[string]*session
	silent   []silence      // the last that ended since nothing was heard of them
	waits    int            // wishes that are open
	closed   bool           // no client is told of a lease any more, nor waits for one
	movable  bool           // Holds could have tickets when closed was set.
	outlived algo.Instant   // No lease that was told with a ticket lasts longer.
	warn     func(string)   // what people should know
	released chan struct{}  // has room for a signal: a client has given something back
	work     sync.WaitGroup // their goroutines
}

// session is a client that comes back to it. It ends when it has shown no sign of
// life for its TTL: then everything it holds and wants is given back. What it
// believes of its leases has ended by then, since they are told it no longer than
// that.
type session struct {
	all   *sessions
	id    string
	owner rules.Identity // nobody else uses it
	label string
	ttl   time.Duration
	come  chan struct{} // has room for a signal for the call that watches: there is news of a hold
	fresh chan struct{} // It is like come, for KeepAlive, and signals longer leases, too.
	hears func()        // tell, for the holds

	releasing sync.Mutex // It is held during release, and taken before all.mu.

	listingMu sync.Mutex
	listing   listing

	// Guarded by all.mu.
	wishes   map[string]*wish // by request id
	past     history
	punctual bool          // See OpenRequest.
	moves    bool          // See OpenRequest.
	heard    algo.Instant  // The latest call arrived then.
	paced    algo.Duration // The program times its calls by this TTL of the peers. See patience.
	lapsed   bool          // A hold has lapsed since that call.
	process  *local.Caller // the client's process, if its end can be noticed; else nil
	alone    bool          // nothing that this does under a lock outlives it
	dead     bool          // it has ended
	attached int           // calls of Acquire under way: as long as there are any, it lives
	expires  algo.Instant  // by this machine's clock
	timer    *time.Timer
	armed    algo.Instant // The timer fires by then.
	asked    int64        // the client's clock, at its last request that said so
	got      algo.Instant // when that came in
	unwatch  context.CancelCauseFunc
	ended    bool
}

var (
	errNoSession  = &noSession{}
	errEnded      = fault.Errorf(fault.ErrNoSession, "the session has ended")
	errStopping   = fmt.Errorf("%w: the peer is being stopped", conch.ErrLost)
	errDenied     = errors.New("the rules are against it")
	errWatched    = fault.Errorf(fault.ErrSuperseded, "another call watches the session now")
	errGivenUp    = fault.Errorf(context.Canceled, "the request was cancelled")
	errManyWishes = fault.Errorf(fault.ErrTooMany, "the session holds or wants %d locks, and that is the limit", maxWishes)
	errManyWaits  = fault.Errorf(fault.ErrTooMany, "programs wait %d times for locks at this peer, and that is the limit", maxWaits)
	errManyCalls  = fault.Errorf(fault.ErrTooMany, "%d calls of one connection wait for an answer, and that is the limit", maxLasting)
	errManyOpen   = fault.Errorf(fault.ErrTooMany, "%d programs have sessions with this peer, and that is the limit", maxSessions)
)

func newSessions(peer *conch.Peer) *sessions {
	status := peer.Status()
	a := &sessions{
		peer: peer, cluster: status.Cluster, queue: env.Open(peer).Queue, clock: env.Open(peer).Env.Clock, run: rand.Text()[:8], ttl: env.Open(peer).Node.TTL,
		name: status.Name, byID: make(map[string]*session), released: make(chan struct{}, 1), warn: func(string) {},
	}
	a.gate.probe = a.takeTurn
	return a
}

// open begins a session.
func (a *sessions) open(ctx context.Context, ttl time.Duration, label string) (*session, error) {
	s := &session{all: a, id: a.run + "-" + rand.Text() + "." + a.name, owner: a.access.who(ctx), label: label, ttl: ttl, wishes: make(map[string]*wish), come: make(chan struct{}, 1)}
	s.hears, s.fresh = s.tell, make(chan struct{}, 1)
	a.mu.Lock()
	defer a.mu.Unlock()
	switch {
	case a.closed:
		return nil, conch.ErrClosed
	case len(a.byID) >= maxSessions:
		return nil, errManyOpen
	}
	a.byID[s.id] = s
	s.timer = time.AfterFunc(clock.Timer(ttl), s.expire)
	s.heard, s.paced = a.clock(), a.ttl()
	s.live(s.heard)
	s.armed = s.expires
	return s, nil
}

// find returns a session, which has shown a sign of life. While the service is stopping, a
// session counts as ended once it holds nothing. Until then it must stay known, because a
// program gives nothing back to a session that has ended.
func (a *sessions) find(ctx context.Context, id string, asked int64) (*session, error) {
	s, err := a.lookup(ctx, id, asked)
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.closed && (err != nil || len(s.wishes) == 0) {
		return nil, &noSession{", since the peer is being stopped"}
	}
	return s, err
}

// lookup is find, also while the service is about to close: who gives something back is heard
// until the end. Whose session it is not hears that there is none.
func (a *sessions) lookup(ctx context.Context, id string, asked int64) (*session, error) {
	who := a.access.who(ctx)
	a.mu.Lock()
	now := a.clock()
	s := a.byID[id]
	if s != nil && !s.owner.Same(who) {
		a.mu.Unlock()
		return nil, errNoSession
	}
	over := s == nil || s.over(now)
	if !over {
		s.live(now)
		s.heard, s.lapsed = now, false
		// The reading of a late call would shorten the leases that count from it.
		if late := s.punctual && s.asked != 0 && asked <= s.asked; asked != 0 && !late {
			s.asked, s.got = asked, now
		}
	}
	a.mu.Unlock()
	switch {
	case !over:
		return s, nil
	case s != nil: // its timer has stood still while the machine slept
		s.end(true)
	}
	return nil, a.gone(id)
}

// live takes note of a sign of life at an instant, perhaps after a later one: what was
// told since then stays true. The timer is not set again for each: when it fires, it
// sees how long there is still to go. all.mu is held.
func (s *session) live(now algo.Instant) {
	if !s.dead {
		s.expires = max(s.expires, now.Add(algo.Duration(s.ttl)))
	}
}

// isClosed says that no client is told of a lease any more.
func (a *sessions) isClosed() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.closed
}

// over says that the session's time is over, though its timer may be late. all.mu is
// held.
func (s *session) over(now algo.Instant) bool {
	return s.ended || (s.attached == 0 || s.dead) && s.expires <= now
}

// end gives everything back. What the client was told that it holds may be lost to it.
func (s *session) end(lost bool) {
	s.all.mu.Lock()
	delete(s.all.byID, s.id)
	if lost && !s.ended {
		s.all.silent = append(s.all.silent, silence{s.id, s.ttl})
		s.all.silent = s.all.silent[max(0, len(s.all.silent)-maxSilent):]
	}
	s.ended = true
	if s.unwatch != nil {
		s.unwatch(errEnded)
	}
	s.timer.Stop()
	if s.process != nil {
		s.process.Close()
	}
	wishes := s.wishes
	s.wishes = nil
	s.all.mu.Unlock()
	for _, w := range wishes {
		s.abandon(w, errEnded, lost)
	}
	s.refresh()
	s.all.signal()
}

// close ends all sessions, and waits until nothing of them is left. It comes after drain.
func (a *sessions) close() {
	a.mu.Lock()
	all := slices.Collect(maps.Values(a.byID))
	a.mu.Unlock()
	for _, s := range all {
		s.end(false)
	}
	a.work.Wait()
}

// leases lists what the session holds, and apart from that the holds that have ended. They
// are not given back here: the client has the time until their leases end to stop in.
func (s *session) leases() (list []*conchv1.Lease, ended []*conchv1.Ended) {
	s.all.mu.Lock()
	var holds []*wish
	for _, w := range s.wishes {
		if w.hold != nil {
			holds = append(holds, w)
		}
	}
	s.all.mu.Unlock()
	now := s.all.clock() // Holds that were renewed together get the same length.
	for _, w := range holds {
		cause := w.hold.Err()
		if cause == nil {
			if l := s.lease(w, now); l != nil {
				list = append(list, l)
				continue
			}
			if !s.all.isClosed() {
				continue // It was given back just now.
			}
			cause = errStopping
		}
		by, reason := w.hold.AskedBy()
		ended = append(ended, &conchv1.Ended{
			Lock: w.typed, Token: uint64(w.hold.Token()), Reason: cause.Error(), AskedBy: by, AskedReason: reason,
			LetGo: errors.Is(cause, fault.ErrLetGo),
		})
		if deadline := w.hold.Deadline(); !deadline.IsZero() && deadline.Before(time.Now()) {
			s.discard(w)
		}
	}
	return list, ended
}

// lease says how long one hold lasts: until its own lease ends, or the session's, which
// lives while a call is under way. It counts as the client can: from when its last request that
// carried its clock came in. It is nil if that is not to be told any more. Now was read just
// before: a pause since then makes the lease shorter, not longer.
func (s *session) lease(w *wish, now algo.Instant) *conchv1.Lease {
	end := min(now.Add(s.all.ttl()), w.hold.Until())
	s.all.mu.Lock()
	defer s.all.mu.Unlock()
	switch {
	case s.wishes[w.id] != w: // it may have been given up in this moment
		return nil
	case w.ticket != "":
		s.all.outlived = max(s.all.outlived, end)
	case !s.all.closed:
	case s.moves && s.all.movable: // The program has until then to ask for a ticket.
		end = min(end, w.told)
	default:
		return nil
	}
	if s.attached > 0 {
		s.live(now)
	}
	asked, got, until := s.asked, s.got, min(end, s.expires)
	if asked == 0 {
		got = now
	}
	w.told = max(w.told, until)
	s.arm(s.lapses(w), now)
	by, reason := w.hold.AskedBy()
	l := &conchv1.Lease{Lock: w.typed, Token: uint64(w.hold.Token()), AskedNs: asked, Length: durationpb.New(time.Duration(until.Sub(got))), AskedBy: by, AskedReason: reason}
	if lowest := uint64(w.hold.Lowest()); lowest != l.Token {
		l.Lowest = lowest
	}
	return l
}

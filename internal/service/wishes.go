package service

import (
	"context"
	"errors"
	"slices"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/fault"
	"github.com/conchlock/conch/internal/locker"
	"github.com/conchlock/conch/internal/rules"
	conchv1 "github.com/conchlock/conch/proto/conch/v1"
)

// ask is what a client says of a wish.
type ask struct {
	id      string // of the request
	lock    string // its one name
	typed   string // as the client has written it
	denied  bool   // the rules are against it, unless it is a wish already
	asked   int64  // It is the latest reading of the program's clock in a call for it.
	options locker.Request

	ticket string       // It is set once the program may know it. The mutex all.mu guards it.
	move   *locker.Move // It is nil unless the request resumes a hold.
	first  uint64       // No change to the hold may have a lower sequence number.
}

// wish is a lock that is wanted or held.
type wish struct {
	ask
	cancel  context.CancelCauseFunc // gives it up
	done    chan struct{}           // closed when hold or err is set
	hold    locker.PeerHold
	err     error
	told    algo.Instant // until when the client believes in the hold, at most
	left    algo.Instant // The latest call of Acquire ended then.
	order   order
	letGo   bool    // The service has let the hold go.
	calls   int     // of Acquire that are about it, now
	waiting []*call // those of them that wait until it is granted
}

// want opens a wish, or finds the one that has this id, and attaches the call to it.
func (s *session) want(r ask) (*wish, error) {
	w, began, err := s.find(r)
	if began != nil {
		s.begin(began, w)
	}
	return w, err
}

// find does so without asking for the lock: if the wish is new and has passed the gate, it returns
// its context, and begin is to be called.
func (s *session) find(r ask) (*wish, context.Context, error) {
	a := s.all
	a.mu.Lock()
	defer a.mu.Unlock()
	if s.dead || s.over(s.all.clock()) { // since it was found; expire may have seen that, and be about to end it
		return nil, nil, errNoSession
	}
	if a.closed {
		return nil, nil, conch.ErrClosed
	}
	if w := s.wishes[r.id]; w != nil {
		if w.lock != r.lock {
			return nil, nil, invalid("request_id %q belongs to a request for lock %q: use a new one for each request", r.id, w.lock)
		}
		if w.options.Share != r.options.Share && r.move == nil {
			return nil, nil, invalid("request_id %q belongs to a request for another share of lock %q: use a new one for each request", r.id, w.lock)
		}
		w.asked = max(w.asked, r.asked)
		s.attach(w)
		return w, nil, nil
	}
	if err := s.past.check(r.id, r.asked, s.punctual); err != nil {
		return nil, nil, err
	}
	switch {
	case r.denied:
		return nil, nil, errDenied
	case len(s.wishes) >= s.room(r):
		return nil, nil, errManyWishes
	case a.waits-len(a.gate.line) >= maxWaits:
		return nil, nil, errManyWaits
	case r.move == nil && a.overloaded(): // A hold that moves is no new request.
		return nil, nil, errOverloaded
	}
	ctx, cancel := context.WithCancelCause(context.Background())
	w := &wish{ask: r, cancel: cancel, done: make(chan struct{}), order: order{sequence: r.first}}
	w.options.ID, w.options.News = locker.NewID(), s.hears
	s.wishes[r.id] = w
	s.attach(w)
	a.waits++
	a.work.Add(1) // until answer
	if r.move == nil && !s.pass(ctx, w) {
		return w, nil, nil
	}
	return w, ctx, nil
}

// room returns how many wishes the session may have before it refuses a request. A hold that is
// resumed in its own session counts twice until it has replaced itself, so each has a second place.
func (s *session) room(r ask) int {
	if r.move != nil && s.wishOf(r.lock, r.move.Number) != nil {
		return 2 * maxWishes
	}
	return maxWishes
}

// begin asks for the lock of a wish. Only if that takes time, it does so in a goroutine.
func (s *session) begin(ctx context.Context, w *wish) {
	if w.move != nil {
		go func() {
			hold, err := s.all.queue.Resume(ctx, w.lock, *w.move, w.options)
			s.answer(ctx, w, hold, err)
		}()
		return
	}
	hold, wait, err := s.all.queue.Begin(w.lock, w.options)
	if wait == nil {
		s.answer(ctx, w, hold, err)
		return
	}
	go func() {
		hold, err := wait(ctx)
		s.answer(ctx, w, hold, err)
	}()
}

// answer takes note of what has become of a wish, and answers the calls that wait for it.
func (s *session) answer(ctx context.Context, w *wish, hold locker.PeerHold, err error) {
	defer s.all.work.Done()
	if err == nil && !s.all.access.allows(s.owner, rules.Take, w.lock) { // the rules have changed while it waited
		err = s.all.access.refused(s.owner, rules.Take, w.lock)
	}
	s.all.mu.Lock()
	s.all.waits--
	switch now := s.all.clock(); {
	case err != nil:
	case ctx.Err() != nil: // It was given up at the very moment.
		err = context.Cause(ctx)
	case s.released(w):
		err = errReleased
	case s.skips(w, now):
		err = errSkipped
	case w.move != nil && !s.supersede(w):
		err = fault.ErrSuperseded
	default:
		w.hold = hold
		s.arm(s.lapses(w), now)
	}
	if w.err = err; err != nil {
		s.remove(w)
		s.past.addWait(w.id, fault.WaitOf(err))
	}
	close(w.done)
	calls := w.waiting
	w.waiting = nil
	s.all.mu.Unlock()
	if errors.Is(err, errReleased) {
		_ = hold.Release()
	} else if hold != nil && err != nil {
		hold.Abandon(err.Error()) // Nobody has been told of it here.
	}
	for _, c := range calls {
		c.finish(err)
	}
}

// caller returns who a wish is in views; 0 if there is none of that id.
func (s *session) caller(id string) uint64 {
	s.all.mu.Lock()
	defer s.all.mu.Unlock()
	if w := s.wishes[id]; w != nil {
		return w.options.ID
	}
	return 0
}

// remove takes a request out of the session, if it is still there. The caller holds all.mu.
func (s *session) remove(w *wish) {
	if s.wishes[w.id] != w {
		return
	}
	delete(s.wishes, w.id)
	// A program that is not punctual may try again with the very same call.
	if w.asked != 0 && (s.punctual || w.told != 0) {
		s.past.add(w.id, w.asked, s.asked)
	}
}

// withdraw cancels a request that was removed, and returns its hold if it has one. If it is
// granted at this very moment, all.mu decides whether the caller or answer ends the hold.
//
// It also reports whether a loss of that hold counts. It does not if the program never knew
// of the hold, or if the peer is stopping.
func (s *session) withdraw(w *wish, why error) (hold locker.PeerHold, counts bool) {
	s.all.mu.Lock()
	defer s.all.mu.Unlock()
	w.cancel(why)
	return w.hold, w.told != 0 && !s.all.closed
}

// giveBack ends a removed request whose program is certainly out, and frees the lock. The
// argument lost says that the program has lost the hold. The result is that of Release.
func (s *session) giveBack(w *wish, why error, lost bool) error {
	defer s.all.signal()
	hold, counts := s.withdraw(w, why)
	if hold == nil {
		return nil
	}
	if lost && counts {
		hold.ReportLost()
	}
	return hold.Release()
}

// abandon is giveBack without word from the program. A hold with a ticket may go on at
// another peer, so it is let go and not lost.
func (s *session) abandon(w *wish, why error, lost bool) {
	defer s.all.signal()
	hold, counts := s.withdraw(w, why)
	if hold == nil {
		return
	}
	s.all.mu.Lock()
	lost = lost && counts && w.ticket == ""
	s.all.mu.Unlock()
	if lost {
		hold.ReportLost()
	}
	hold.Abandon(why.Error())
}

// discard removes a hold whose lease at this peer is over.
func (s *session) discard(w *wish) {
	s.all.mu.Lock()
	s.remove(w)
	if isLoss(w.hold.Err()) {
		s.past.addLost(holdID{w.lock, w.hold.Token()})
	}
	s.all.mu.Unlock()
	s.abandon(w, errLeaseOver, false)
}

var errLeaseOver = errors.New("its lease has ended")

// isLoss reports whether a hold that has ended with this cause was lost at the peer.
func isLoss(cause error) bool {
	return errors.Is(cause, conch.ErrLost) || errors.Is(cause, conch.ErrClosed)
}

// cancelWish ends a request for good, even one that has not arrived yet. It returns what
// the request was waiting for.
func (s *session) cancelWish(id string, lost bool) fault.Wait {
	s.all.mu.Lock()
	w := s.wishes[id]
	delete(s.wishes, id)
	s.past.add(id, forGood, s.asked)
	s.all.mu.Unlock()
	if w != nil {
		_ = s.giveBack(w, errGivenUp, lost)
		<-w.done // This waits for the node's mutex at most.
	}
	s.all.mu.Lock()
	defer s.all.mu.Unlock()
	return s.past.takeWait(id)
}

// release gives back the hold of a lock with a token, and no other. It reports whether the
// session still had the hold, and whether it was lost at the peer. A copy of the call waits
// for the first one, and learns of the loss, too.
func (s *session) release(lock string, token algo.Token, lost bool) *conchv1.ReleaseResponse {
	s.releasing.Lock()
	defer s.releasing.Unlock()
	id := holdID{lock, token}
	s.all.mu.Lock()
	w := s.wishOf(lock, token)
	if w == nil || w.ticket != "" { // A Resume may be under way.
		s.past.add(reservedID(lock, token), forGood, s.asked)
	}
	if w == nil {
		defer s.all.mu.Unlock()
		return &conchv1.ReleaseResponse{Ended: true, Lost: slices.Contains(s.past.lost, id)}
	}
	s.remove(w)
	s.all.mu.Unlock()
	if err := s.giveBack(w, errGivenUp, lost); !isLoss(err) {
		return &conchv1.ReleaseResponse{LetGo: errors.Is(err, fault.ErrLetGo)}
	}
	s.all.mu.Lock()
	defer s.all.mu.Unlock()
	s.past.addLost(id)
	return &conchv1.ReleaseResponse{Ended: true, Lost: true}
}

// wishOf returns the wish with that lock and token, or nil. all.mu is held.
func (s *session) wishOf(lock string, token algo.Token) *wish {
	for _, w := range s.wishes {
		if w.lock == lock && w.hold != nil && w.hold.Token() == token {
			return w
		}
	}
	return nil
}

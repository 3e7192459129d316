package client

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/client/internal/line"
	"github.com/conchlock/conch/internal/hold/locker"
	"github.com/conchlock/conch/internal/jobs/reservation"
	"github.com/conchlock/conch/internal/rpc/fault"
	"github.com/conchlock/conch/internal/rpc/local"
	conchv1 "github.com/conchlock/conch/proto/conch/v1"
)

// callerLines keeps the callers of a busy lock in the client. Package line has the rule for their turns, and
// callerLines does the waiting. Every request for a lock begins at its method request.
type callerLines struct {
	c           *Client
	pacer       locker.Pacer  // for reports of progress
	ownerChecks chan struct{} // a semaphore for isOwner

	// The client's mutex protects the rest.
	line.Lines
	watches map[string]*sharedWatch // by lock
}

func newCallerLines(c *Client) *callerLines {
	return &callerLines{c: c, ownerChecks: make(chan struct{}, maxOwnerChecks), watches: make(map[string]*sharedWatch)}
}

// request is Client.request after any wait in a line. It returns errIsOwner if the caller belongs in the
// line of its owner.
func (l *callerLines) request(ctx context.Context, key line.Key, lock string, o locker.Request) (locker.Hold, error) {
	caller := l.enterLine(key, o.Share)
	defer l.leaveLine(key, caller)
	if caller == nil {
		return l.c.request(ctx, lock, o)
	}

	waiting, unbind := o.Work.Bind(ctx)
	waiting, stop := l.untilOwner(waiting, key, o.Claim)
	err := l.awaitTurn(waiting, key, caller, o.Listener())
	stop()
	unbind()
	if err != nil {
		return nil, err
	}

	return l.c.request(l.passTurn(ctx, caller, o.Claim), lock, o)
}

// lineOf returns the line of a request.
func lineOf(lock string, o *locker.Request) line.Key {
	switch claim := o.Claim; {
	case o.Try: // Only the peer has the answer.
		return line.Key{}
	case o.SkipsLine, claim.Purpose == reservation.ToVisit: // The callers in line may be waiting for this one.
		return line.Key{}
	case claim.Purpose == reservation.ToStep:
		return line.Key{Lock: lock, Owner: claim.Owner, Step: true}
	default:
		return line.Key{Lock: lock}
	}
}

func (l *callerLines) enterLine(key line.Key, share algo.Share) *line.Caller {
	l.c.mu.Lock()
	defer l.c.mu.Unlock()
	// Sharers enter together, and steps fail together when their reservation ends.
	return l.Enter(key, !share.Whole() || key.Step)
}

func (l *callerLines) leaveLine(key line.Key, caller *line.Caller) {
	l.c.mu.Lock()
	defer l.c.mu.Unlock()
	l.Leave(key, caller)
}

// awaitTurn waits until a caller in line may send its request.
func (l *callerLines) awaitTurn(ctx context.Context, key line.Key, caller *line.Caller, tell locker.Progress) error {
	defer tell.Report(func(ctx context.Context) { l.progressInLine(ctx, key.Lock, tell) })()
	select {
	case <-caller.Done:
	case <-ctx.Done():
	case <-l.c.ctx.Done():
	}

	l.c.mu.Lock()
	defer l.c.mu.Unlock()
	err := l.errorInLine(ctx, caller)
	if err != nil {
		l.Leave(key, caller) // The line must not wait for the end of the caller's last report.
	}
	return err
}

// errorInLine returns why a caller's wait in line has failed, or nil. The caller holds c.mu.
func (l *callerLines) errorInLine(ctx context.Context, caller *line.Caller) error {
	switch {
	case l.c.ctx.Err() != nil:
		return conch.ErrClosed
	case errors.Is(context.Cause(ctx), errIsOwner):
		return errIsOwner
	case ctx.Err() != nil && !l.c.connected():
		return cause(ctx, l.c.search.failure)
	case ctx.Err() != nil:
		return fault.Wait{Text: "waits for the lock behind other callers in this program"}.Wrap(context.Cause(ctx))
	}
	return caller.Err
}

// ownerLead is the head start of an owner's request. A peer queues such requests in the background, so
// one that follows at once could pass.
const ownerLead = 5 * time.Millisecond

// passTurn returns the context for the request of a caller that has its turn. With that context, the line
// moves on when the request is written.
func (l *callerLines) passTurn(ctx context.Context, caller *line.Caller, claim reservation.Claim) context.Context {
	sent := sync.OnceFunc(func() {
		l.c.mu.Lock()
		defer l.c.mu.Unlock()
		l.Sent(caller)
	})
	if claim.Purpose != reservation.Plain {
		return local.WhenSent(ctx, func() { time.AfterFunc(ownerLead, sent) })
	}
	return local.WhenSent(ctx, sent)
}

// sharedWatch is one watch of a lock for all callers in line that want progress. The client's mutex
// protects it.
type sharedWatch struct {
	users   int
	stop    context.CancelFunc
	latest  *conchv1.WatchViewResponse
	changed change
}

// progressInLine reports the progress of a caller that the peer does not know yet, until ctx ends.
func (l *callerLines) progressInLine(ctx context.Context, lock string, tell locker.Progress) {
	w := l.joinWatch(lock)
	defer l.leaveWatch(lock, w)

	for told := l.nextView(ctx, w, nil); told != nil; told = l.nextView(ctx, w, told) {
		tellProgress(tell, lock, told)
		l.pacer.Rest(ctx, lock)
	}
}

// nextView waits for another view than the one that a caller knows. It returns nil if ctx ends first.
func (l *callerLines) nextView(ctx context.Context, w *sharedWatch, known *conchv1.WatchViewResponse) *conchv1.WatchViewResponse {
	l.c.mu.Lock()
	defer l.c.mu.Unlock()
	if !l.c.await(ctx, &w.changed, func() bool { return w.latest != known }) {
		return nil
	}
	return w.latest
}

func (l *callerLines) joinWatch(lock string) *sharedWatch {
	l.c.mu.Lock()
	defer l.c.mu.Unlock()
	w := l.watches[lock]
	if w == nil {
		ctx, stop := context.WithCancel(l.c.ctx)
		w = &sharedWatch{stop: stop}
		l.watches[lock] = w
		if ctx.Err() == nil { // Otherwise Close may already be waiting for c.work.
			l.c.work.Go(func() { l.runWatch(ctx, lock, w) })
		}
	}
	w.users++
	return w
}

func (l *callerLines) leaveWatch(lock string, w *sharedWatch) {
	l.c.mu.Lock()
	defer l.c.mu.Unlock()
	w.users--
	if w.users == 0 {
		w.stop()
		delete(l.watches, lock)
	}
}

// runWatch watches a lock at the peer of each session in turn. If a peer refuses the watch, the callers
// wait without reports.
func (l *callerLines) runWatch(ctx context.Context, lock string, w *sharedWatch) {
	for ctx.Err() == nil {
		s, err := l.c.live(ctx, true)
		if err != nil {
			return
		}

		serving, cancel := during(ctx, s.serving)
		s.watchLock(serving, &conchv1.WatchViewRequest{Lock: lock}, func(answer *conchv1.WatchViewResponse) {
			l.c.mu.Lock()
			defer l.c.mu.Unlock()
			w.latest = answer
			w.changed.announce()
		})
		<-serving.Done()
		cancel()
	}
}

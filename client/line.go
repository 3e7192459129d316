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

// This file keeps the callers of a busy lock in the client. Package line has the rule.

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

func (c *Client) enterLine(key line.Key, share algo.Share) *line.Caller {
	c.mu.Lock()
	defer c.mu.Unlock()
	// Sharers enter together, and steps fail together when their reservation ends.
	return c.lines.Enter(key, !share.Whole() || key.Step)
}

func (c *Client) leaveLine(key line.Key, caller *line.Caller) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.lines.Leave(key, caller)
}

// awaitTurn waits until a caller in line may send its request.
func (c *Client) awaitTurn(ctx context.Context, key line.Key, caller *line.Caller, tell locker.Progress) error {
	defer tell.Report(func(ctx context.Context) { c.progressInLine(ctx, key.Lock, tell) })()
	select {
	case <-caller.Done:
	case <-ctx.Done():
	case <-c.ctx.Done():
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	err := c.errorInLine(ctx, caller)
	if err != nil {
		c.lines.Leave(key, caller) // The line must not wait for the end of the caller's last report.
	}
	return err
}

// errorInLine returns why a caller's wait in line has failed, or nil. The caller holds c.mu.
func (c *Client) errorInLine(ctx context.Context, caller *line.Caller) error {
	switch {
	case c.ctx.Err() != nil:
		return conch.ErrClosed
	case errors.Is(context.Cause(ctx), errIsOwner):
		return errIsOwner
	case ctx.Err() != nil && !c.connected():
		return cause(ctx, c.search.failure)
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
func (c *Client) passTurn(ctx context.Context, caller *line.Caller, claim reservation.Claim) context.Context {
	sent := sync.OnceFunc(func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.lines.Sent(caller)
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
func (c *Client) progressInLine(ctx context.Context, lock string, tell locker.Progress) {
	w := c.joinWatch(lock)
	defer c.leaveWatch(lock, w)

	for told := c.nextView(ctx, w, nil); told != nil; told = c.nextView(ctx, w, told) {
		tellProgress(tell, lock, told)
		c.pacer.Rest(ctx, lock)
	}
}

// nextView waits for another view than the one that a caller knows. It returns nil if ctx ends first.
func (c *Client) nextView(ctx context.Context, w *sharedWatch, known *conchv1.WatchViewResponse) *conchv1.WatchViewResponse {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.await(ctx, &w.changed, func() bool { return w.latest != known }) {
		return nil
	}
	return w.latest
}

func (c *Client) joinWatch(lock string) *sharedWatch {
	c.mu.Lock()
	defer c.mu.Unlock()
	w := c.watches[lock]
	if w == nil {
		ctx, stop := context.WithCancel(c.ctx)
		w = &sharedWatch{stop: stop}
		c.watches[lock] = w
		if ctx.Err() == nil { // Otherwise Close may already be waiting for c.work.
			c.work.Go(func() { c.runWatch(ctx, lock, w) })
		}
	}
	w.users++
	return w
}

func (c *Client) leaveWatch(lock string, w *sharedWatch) {
	c.mu.Lock()
	defer c.mu.Unlock()
	w.users--
	if w.users == 0 {
		w.stop()
		delete(c.watches, lock)
	}
}

// runWatch watches a lock at the peer of each session in turn. If a peer refuses the watch, the callers
// wait without reports.
func (c *Client) runWatch(ctx context.Context, lock string, w *sharedWatch) {
	for ctx.Err() == nil {
		s, err := c.live(ctx, true)
		if err != nil {
			return
		}

		serving, cancel := during(ctx, s.serving)
		s.watchLock(serving, &conchv1.WatchViewRequest{Lock: lock}, func(answer *conchv1.WatchViewResponse) {
			c.mu.Lock()
			defer c.mu.Unlock()
			w.latest = answer
			w.changed.announce()
		})
		<-serving.Done()
		cancel()
	}
}

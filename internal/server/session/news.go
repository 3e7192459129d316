package session

import (
	"context"
	"time"

	"github.com/conchlock/conch/internal/rpc/fault"
)

var errWatched = fault.Errorf(fault.ErrSuperseded, "another call watches the session now")

// Watch begins to watch the session's holds, until stop is called. The function next returns nil
// when a hold has been asked for or lost. It returns an error when ctx or the session has ended,
// when a later Watch has replaced this one, and fault.ErrClosed after Table.Stop.
func (s *Session) Watch(ctx context.Context) (next func() error, stop func()) {
	ctx, cancel := context.WithCancelCause(ctx)
	s.table.mu.Lock()
	defer s.table.mu.Unlock()
	switch {
	case s.ended:
		cancel(errEnded)
	case s.unwatch != nil:
		s.unwatch(errWatched)
		s.notify() // Earlier news may have reached nobody.
	}
	s.unwatch = cancel
	return func() error { return s.nextNews(ctx) }, func() { cancel(nil) }
}

func (s *Session) nextNews(ctx context.Context) error {
	select {
	case <-s.news:
		if ctx.Err() == nil {
			return nil
		}
		s.notify() // The news is for the Watch that has replaced this one.
	case <-ctx.Done():
	case <-s.table.stopping.Done():
		return fault.ErrClosed
	}
	return context.Cause(ctx)
}

// notify wakes Watch and KeepAlive, for news of a hold that the client cannot tell from its clock.
func (s *Session) notify() {
	s.refresh()
	select {
	case s.news <- struct{}{}:
	default:
	}
}

// refresh wakes a KeepAlive that waits for news.
func (s *Session) refresh() {
	select {
	case s.fresh <- struct{}{}:
	default:
	}
}

// maxGather bounds the time for which a KeepAlive that waits gathers news. Each answer lists
// all holds, so a session with many must not get one for every renewal.
const maxGather = 20 * time.Millisecond

// awaitNews returns when there is news or after wait, and well before the client would count
// as silent.
func (s *Session) awaitNews(ctx context.Context, wait time.Duration) {
	wait = min(wait, s.client.TTL/4, time.Duration(s.table.cfg.TTL())/4)
	began, timer := time.Now(), time.NewTimer(wait)
	defer timer.Stop()
	select {
	case <-s.probed:
		return
	case <-s.fresh:
	case <-timer.C:
	case <-s.table.stopping.Done():
	case <-ctx.Done():
	}
	gather := min(wait/16, maxGather) - time.Since(began)
	if gather <= 0 {
		return
	}
	timer.Reset(gather)
	select {
	case <-timer.C:
	case <-s.probed:
	case <-ctx.Done():
	}
	select {
	case <-s.fresh: // The answer has this news, too.
	default:
	}
}

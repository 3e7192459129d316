package service

import (
	"context"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	conchv1 "github.com/conchlock/conch/proto/conch/v1"
	"github.com/conchlock/conch/proto/conch/v1/conchv1connect"
)

// Watch implements conchv1connect.LocksHandler.
func (l *locks) Watch(ctx context.Context, r *conchv1.WatchSessionRequest, stream conchv1connect.LocksWatchServerStream) error {
	s, err := l.sessions.lookup(ctx, r.GetSession(), 0)
	if err != nil {
		return refuse(err)
	}
	ctx, end := s.watch(ctx)
	defer end()
	if err := stream.SendHeaders(); err != nil {
		return err
	}
	for {
		select {
		case <-s.come:
			if ctx.Err() != nil {
				s.tell() // the call that watches now
				return refuse(context.Cause(ctx))
			}
			if err := stream.Send(&conchv1.WatchSessionResponse{}); err != nil {
				return err
			}
		case <-ctx.Done():
			return refuse(context.Cause(ctx))
		case <-l.done:
			return unavailable()
		}
	}
}

// watch begins to watch the session's holds. Of several calls that watch one session the
// last counts; the others end.
func (s *session) watch(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancelCause(ctx)
	s.all.mu.Lock()
	defer s.all.mu.Unlock()
	switch {
	case s.ended:
		cancel(errEnded)
	case s.unwatch != nil:
		s.unwatch(errWatched)
		s.tell() // what there was may have reached nobody
	}
	s.unwatch = cancel
	return ctx, func() { cancel(nil) }
}

// tell says that something has become of the session's holds that its program cannot know by
// its own clock.
func (s *session) tell() {
	s.refresh()
	select {
	case s.come <- struct{}{}:
	default:
	}
}

// refresh wakes a KeepAlive that waits for news.
func (s *session) refresh() {
	select {
	case s.fresh <- struct{}{}:
	default:
	}
}

// maxGather bounds the time for which a KeepAlive that waits gathers news. Each answer lists
// all holds, so a session with many must not get one for every renewal.
const maxGather = 20 * time.Millisecond

// awaitNews returns when there is news or after wait, and well before the program would count
// as silent.
func (s *session) awaitNews(ctx context.Context, wait time.Duration, stop <-chan struct{}) {
	wait = min(wait, s.ttl/4, time.Duration(s.all.ttl())/4)
	began, timer := time.Now(), time.NewTimer(wait)
	defer timer.Stop()
	select {
	case <-s.fresh:
	case <-timer.C:
	case <-stop:
	case <-ctx.Done():
	}
	gather := min(wait/16, maxGather) - time.Since(began)
	if gather <= 0 {
		return
	}
	timer.Reset(gather)
	select {
	case <-timer.C:
	case <-ctx.Done():
	}
	select {
	case <-s.fresh: // The answer has this news, too.
	default:
	}
}

// One round of renewals wakes the keep-alives of all sessions, and the last of them is answered late.
// A program that takes this for a failure opens a connection, which costs the peer far more than
// an answer, and makes all others later still. So programs are told how long a round may take.
const (
	crowd        = 256 // With fewer sessions, a round fits into the time that programs allow anyway.
	gracePerHead = 300 * time.Microsecond
)

// grace returns how much later than usual the program should expect answers, or nil. It leaves
// more than half of a lease for a move.
func (s *session) grace() *durationpb.Duration {
	s.all.mu.Lock()
	n := len(s.all.byID)
	s.all.mu.Unlock()
	if n < crowd {
		return nil
	}
	return durationpb.New(min(time.Duration(n)*gracePerHead, min(s.ttl, time.Duration(s.all.ttl()))/5))
}

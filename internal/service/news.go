package service

import (
	"context"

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
	select {
	case s.come <- struct{}{}:
	default:
	}
}

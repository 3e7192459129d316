package mutextest

import (
	"context"
	"errors"
	"testing"

	"github.com/conchlock/conch"
)

// leads has two candidates. When the first one is closed, the other one leads, and the first
// one gets an error, now and later.
func leads(t *testing.T, s []Source) {
	leading, began := context.WithCancel(t.Context())
	first, second := background(func() error {
		return s[0].Mutex("x").Lead(t.Context(), func(ctx context.Context, _ *conch.Hold) error {
			began()
			<-ctx.Done()
			return context.Cause(ctx)
		})
	}), background(func() error {
		<-leading.Done()
		return s[1].Mutex("x").Lead(t.Context(), func(context.Context, *conch.Hold) error { return nil })
	})
	<-leading.Done()
	if err := s[0].Close(); err != nil {
		t.Error(err)
	}
	if err := <-first; !errors.Is(err, conch.ErrClosed) {
		t.Errorf("the leader that was closed: %v", err)
	}
	if err := <-second; err != nil {
		t.Errorf("the next leader: %v", err)
	}
	if err := s[0].Mutex("x").Lead(t.Context(), nil); !errors.Is(err, conch.ErrClosed) {
		t.Errorf("a candidate that was closed: %v", err)
	}
}

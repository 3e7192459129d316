package client_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/conchtest"
)

// TryLock by somebody who has the lock says that it was not acquired, as for anybody else.
func TestTryLockInside(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := conchtest.New(t, 1).Client("a").Mutex("x")
		err := m.Do(t.Context(), func(ctx context.Context, _ conch.Token) error {
			_, err := m.TryLock(ctx)
			return err
		})
		if !errors.Is(err, conch.ErrNotAcquired) {
			t.Errorf("got %v", err)
		}
	})
}

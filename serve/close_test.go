package serve_test

import (
	"context"
	"errors"
	"testing"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/internal/testkit/longtest"
	"github.com/conchlock/conch/serve"
)

func TestASecondCloseWaitsForTheEnd(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	cfg := alone(t)
	peer, err := serve.Join(t.Context(), cfg, serve.Config{})
	if err != nil {
		t.Fatal(err)
	}
	err = peer.Mutex("x").Do(t.Context(), func(context.Context, conch.Token) error { return peer.Close() })
	if !errors.Is(err, conch.ErrStillRunning) || !errors.Is(err, conch.ErrClosed) {
		t.Errorf("Do, whose function has closed the peer: %v", err)
	}

	if err := peer.Close(); err != nil {
		t.Errorf("the second Close: %v", err)
	}
	next, err := serve.Join(t.Context(), cfg, serve.Config{})
	if err != nil {
		t.Fatalf("the port or the directory is not free: %v", err)
	}
	if err := next.Close(); err != nil {
		t.Error(err)
	}
}

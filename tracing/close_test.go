package tracing_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"go.opentelemetry.io/otel/codes"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/conchtest"
	"github.com/conchlock/conch/internal/sys/env"
	"github.com/conchlock/conch/tracing"
)

// Close comes at each moment of a job. The job is done if Do returns nil, and otherwise keeps its attempt.
func TestCloseDuringAJob(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const hop = 10 * time.Millisecond
		cluster := conchtest.New(t, 3)
		env.Open(cluster).Delay(hop, hop)
		provider, spans := recorded()
		work := func(context.Context, conch.Token) error { return nil }

		for after := hop / 2; after < 15*hop; after += hop {
			remote, lock, closed := cluster.Client("a"), after.String(), make(chan error)
			time.AfterFunc(after, func() { closed <- remote.Close() })
			err := tracing.New(remote.Mutex(lock), tracing.Options{TracerProvider: provider}).Do(t.Context(), work, conch.Once("1"))
			if err := <-closed; err != nil {
				t.Fatal(err)
			}

			var want error
			if err == nil {
				want = conch.ErrDone
				if ended := spans.Ended(); ended[len(ended)-1].Status().Code == codes.Error {
					t.Errorf("Close after %s: Do returned nil, but its span has an error", after)
				}
			}
			if next := cluster.Peer("b").Mutex(lock).Do(t.Context(), work, conch.Once("1")); !errors.Is(next, want) {
				t.Errorf("Close after %s: Do returned %v, and the next call %v", after, err, next)
			}
		}
	})
}

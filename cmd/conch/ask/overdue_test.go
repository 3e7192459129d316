package ask

import (
	"context"
	"testing"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/cmd/conch/conchtest"
	"github.com/conchlock/conch/internal/testkit/longtest"
)

// Nobody takes the lock when a job becomes overdue, and the watch shows it all the same.
func TestWhyWatchesTheTime(t *testing.T) {
	t.Parallel()
	longtest.Skip(t)
	conchtest.EachKind(t, func(t *testing.T, at conchtest.Peer) {
		why := conchtest.Start(t, at.Addr, "why", "x", "--watch")
		why.Line()
		if err := at.Kind.Mutex(t, at.Client, "x").Do(t.Context(), func(context.Context, conch.Token) error { return nil }, conch.Every(time.Second, 0)); err != nil {
			t.Fatal(err)
		}
		why.Await("overdue")
	})
}

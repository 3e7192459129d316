package live

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch/view"
)

// led is a peer whose leader changes when the test says so.
type led struct {
	flaky
	tokens chan uint64
	reads  atomic.Int64
}

func (l *led) Watch(ctx context.Context, _ string, tell func(view.View) error) error {
	for token := uint64(1); ; {
		if err := tell(view.View{Peer: "a", Locks: []view.Lock{{Name: "app", Holder: &view.Holder{Leads: true, Token: token}}}}); err != nil {
			return err
		}
		select {
		case token = <-l.tokens:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

func (l *led) Holds(context.Context, view.HoldsQuery) (view.Holds, error) {
	l.reads.Add(1)
	return view.Holds{}, nil
}

func TestHistoryIsReadRarely(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		source := &led{tokens: make(chan uint64)}
		go feed(t.Context(), source, func(News) {})
		wantReads := func(when string, within time.Duration, want int64) {
			t.Helper()
			synctest.Sleep(within)
			if got := source.reads.Swap(0); got != want {
				t.Errorf("%s: %d reads, want %d", when, got, want)
			}
		}

		wantReads("at first", time.Second, 1)
		source.tokens <- 1
		wantReads("with the same leader", 2*pollRest, 0)
		source.tokens <- 2
		wantReads("with another leader", pollRest, 1)
		wantReads("in ten quiet minutes", 10*time.Minute, 10)
	})
}

package tracing_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"go.opentelemetry.io/otel/trace"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/conchtest"
	"github.com/conchlock/conch/tracing"
	"github.com/conchlock/conch/view"
)

// next has a caller wait for the lock, and the holder leave when it has been seen.
func next(t *testing.T, m *tracing.Mutex, unlock func() error) *tracing.Hold {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	seen, left := make(chan struct{}, 1), make(chan struct{})
	go func() {
		defer close(left)
		select {
		case <-seen:
		case <-ctx.Done():
		}
		if err := unlock(); err != nil {
			t.Error(err)
		}
	}()
	hold, err := m.Lock(ctx, conch.WithProgress(func(place int, l view.Lock) {
		if place == 1 && l.Holder != nil {
			select {
			case seen <- struct{}{}:
			default:
			}
		}
	}))
	if err != nil {
		t.Fatal(err)
	}
	<-left
	return hold
}

// The wait is linked to the span of the hold that it waited for: from a peer to a client of
// another one, and back. A holder whose traceparent is none is named, and not linked.
func TestLinks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster := conchtest.New(t, 2)
		a, c := cluster.Peer("a"), cluster.Client("b")
		provider, r := recorded()
		atA := tracing.New(a.Mutex("x"), tracing.Options{TracerProvider: provider})
		atB := tracing.New(c.Mutex("x"), tracing.Options{TracerProvider: provider})

		first, err := a.Mutex("x").Lock(t.Context(), conch.WithTrace("00-1-2-01"))
		if err != nil {
			t.Fatal(err)
		}
		want := func(peer string, holder *tracing.Hold) {
			t.Helper()
			wait := span(t, r, "conch.wait")
			if got := attributes(wait.Attributes()); got["conch.holder.peer"] != peer || got["conch.wait.holders"] != "1" || got["conch.wait.place"] != "1" {
				t.Errorf("attributes %v", got)
			}
			links := wait.Links()
			if holder == nil {
				if len(links) != 0 {
					t.Errorf("links to nobody's span: %+v", links)
				}
				return
			}
			held := trace.SpanContextFromContext(holder.Context())
			if len(links) != 1 || links[0].SpanContext.TraceID() != held.TraceID() || links[0].SpanContext.SpanID() != held.SpanID() {
				t.Errorf("links %+v, want one to %v", links, held)
			}
		}
		second := next(t, atB, first.Unlock)
		want("a", nil)
		if _, err := a.AskHolder(t.Context(), "x", conch.Request{By: "root@a", Reason: "the disk is needed"}); err != nil {
			t.Fatal(err)
		}
		<-second.Asked()
		third := next(t, atA, second.Unlock)
		want("b", second)
		if e := span(t, r, "conch.lock").Events(); len(e) != 1 || e[0].Name != "asked" {
			t.Errorf("events of the hold that was asked: %+v", e)
		}
		fourth := next(t, atB, third.Unlock)
		want("a", third)
		if err := fourth.Unlock(); err != nil {
			t.Error(err)
		}
	})
}

// Do records a run that has succeeded, and no other.
func TestDoOnce(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		a := conchtest.New(t, 1).Peer("a")
		m := tracing.New(a.Mutex("x"), tracing.Options{})
		failed := errors.New("failed")
		for i, run := range []struct{ result, want error }{{failed, failed}, {nil, nil}, {nil, conch.ErrDone}} {
			err := m.Do(t.Context(), func(context.Context, conch.Token) error { return run.result }, conch.Once("key"), conch.WithAttempts(2))
			if !errors.Is(err, run.want) {
				t.Errorf("run %d: got %v, want %v", i+1, err, run.want)
			}
		}
	})
}

// A function that asks for its own lock gets an error, and does not wait for itself.
func TestDoAgain(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		a := conchtest.New(t, 1).Peer("a")
		x, y := tracing.New(a.Mutex("x"), tracing.Options{}), tracing.New(a.Mutex("y"), tracing.Options{})
		_ = x.Do(t.Context(), func(ctx context.Context, _ conch.Token) error {
			return y.Do(ctx, func(ctx context.Context, _ conch.Token) error {
				for _, m := range []*tracing.Mutex{x, y} {
					ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
					defer cancel()
					if _, err := m.Lock(ctx); err == nil || errors.Is(err, context.DeadlineExceeded) {
						t.Errorf("Lock within Do returned %v", err)
					}
				}
				return nil
			})
		})
	})
}

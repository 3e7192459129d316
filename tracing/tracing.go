// Package tracing records OpenTelemetry spans for the time that a caller waits for a
// lock and holds it. It links the wait to the spans of those who held the lock in the
// meantime.
//
//	m := tracing.New(peer.Mutex("ledger"), tracing.Options{})
//	err := m.Do(ctx, func(ctx context.Context, token conch.Token) error { ... })
//
// Each call has two spans. "conch.lock" lasts from the call to Unlock. Its parent is
// the span in the caller's context, and spans for the work under the lock belong below
// it. Its child "conch.wait" lasts from the call until the lock is acquired. The rest
// of "conch.lock" is the hold.
//
// Other waiters see the span "conch.lock" (see [conch.WithTrace]), and their
// "conch.wait" links to it. The link cannot lead to a span for the hold alone: it must
// be known when the lock is requested, and the hold has not begun by then.
//
// Locks of a conch.Peer and of package client are traced in the same way and can link
// to each other. A waiter learns its holder's span after it has waited for 50 ms, and then
// of at most 20 changes a second, so short waits and holds have no link. In a crowd of waiters,
// each learns of fewer (see [conch.WithProgress]). At most the first eight
// holders are recorded. A span that is not a valid traceparent is not linked.
//
// # Attributes
//
// Both spans have these:
//
//	conch.lock.name     the lock
//	conch.lock.outcome  of the wait: entered; of the hold: unlocked, lost or closed; of both,
//	                    without the lock: not acquired (TryLock), gave up, closed or failed
//
// All outcomes but entered, unlocked and not acquired set the span's status to error.
//
// The span "conch.lock" has the events "asked" and "lost", and these attributes:
//
//	conch.lock.token    the fencing token
//	conch.hold.seconds  the time from the entry to Unlock
//	conch.asked.by      in the event: who has asked the holder to give way
//	conch.asked.reason  in the event: why they have asked
//	conch.lost.reason   in the event: why the hold was lost
//
// The span "conch.wait" has an event "held" for each recorded holder, and these attributes:
//
//	conch.wait.place    the place in the queue, from 1, when it was first known
//	conch.wait.holders  how many holds were seen, recorded or not
//	conch.holder.peer   the peer of the first holder; in links and events, that of their holder
//	conch.holder.token  in links and events: the token of that hold
//	conch.holder.label  in links and events: its label
//
// # Cost
//
// Recording a call takes 6 µs, most of it in the SDK. A call that is not sampled takes 0.4 µs
// longer than without this package, and others do not see its span (go test ./tracing -run
// '^$' -bench .). Programs that do not import this package have no cost.
package tracing

import (
	"context"
	"errors"
	"time"

	"go.opentelemetry.io/otel"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/trace"

	"github.com/conchlock/conch"
)

// Names of attributes.
const (
	nameKey    = attribute.Key("conch.lock.name")
	tokenKey   = attribute.Key("conch.lock.token")
	outcomeKey = attribute.Key("conch.lock.outcome")
	holdKey    = attribute.Key("conch.hold.seconds")
	placeKey   = attribute.Key("conch.wait.place")
	holdersKey = attribute.Key("conch.wait.holders")
	peerKey    = attribute.Key("conch.holder.peer")
	holderKey  = attribute.Key("conch.holder.token")
	labelKey   = attribute.Key("conch.holder.label")
	byKey      = attribute.Key("conch.asked.by")
	askedKey   = attribute.Key("conch.asked.reason")
	lostKey    = attribute.Key("conch.lost.reason")
)

// Options configures tracing. The zero value is right for most programs.
type Options struct {
	// TracerProvider creates the spans. If it is nil, otel.GetTracerProvider() is used.
	TracerProvider trace.TracerProvider
}

// Mutex is a [conch.Mutex] whose calls are traced. Its methods are safe for concurrent
// use.
type Mutex struct {
	mutex  *conch.Mutex
	tracer trace.Tracer
	named  trace.SpanStartEventOption // with the lock's name
}

// New returns a mutex that behaves like m and traces its calls.
func New(m *conch.Mutex, o Options) *Mutex {
	if o.TracerProvider == nil {
		o.TracerProvider = otel.GetTracerProvider()
	}
	return &Mutex{m, o.TracerProvider.Tracer("github.com/conchlock/conch/tracing"), trace.WithAttributes(nameKey.String(m.Name()))}
}

// Name returns the lock's name.
func (m *Mutex) Name() string { return m.mutex.Name() }

// Lock is like [conch.Mutex.Lock]. If the options include [conch.WithTrace], other
// waiters link to that span and not to the span of this call.
func (m *Mutex) Lock(ctx context.Context, options ...conch.Option) (*Hold, error) {
	return m.lock(ctx, m.mutex.Lock, options)
}

// TryLock is like [conch.Mutex.TryLock]. Not getting the lock does not mark the spans
// as failed.
func (m *Mutex) TryLock(ctx context.Context, options ...conch.Option) (*Hold, error) {
	return m.lock(ctx, m.mutex.TryLock, options)
}

// lock gets the lock, and leaves open the span in which it is held.
func (m *Mutex) lock(ctx context.Context, get func(context.Context, ...conch.Option) (*conch.Hold, error), options []conch.Option) (*Hold, error) {
	ctx, r := m.request(ctx, options)
	hold, err := get(ctx, r.options...)
	if err != nil {
		r.failed(ctx, err)
		return nil, err
	}
	return r.entered(hold), nil
}

// A request is a call that waits for the lock.
type request struct {
	span    trace.Span
	wait    trace.Span // nil unless span is recording
	seen    holders
	options []conch.Option
}

// request starts the spans of a call. The context carries the one in which the lock is going to be held.
func (m *Mutex) request(ctx context.Context, options []conch.Option) (context.Context, *request) {
	ctx, span := m.tracer.Start(ctx, "conch.lock", m.named)
	r := &request{span: span}
	if sc := span.SpanContext(); sc.IsValid() && sc.IsSampled() {
		r.options = append(r.options, conch.WithTrace(traceparent(ctx)))
	}
	if span.IsRecording() {
		_, r.wait = m.tracer.Start(ctx, "conch.wait", m.named)
		r.options = append(r.options, conch.WithProgress(r.seen.see))
	}

	r.options = append(r.options, options...) // The caller's options come last, so that they count.
	return ctx, r
}

// failed ends the spans of a call that did not get the lock.
func (r *request) failed(ctx context.Context, err error) {
	if r.wait == nil {
		r.span.End()
		return
	}

	r.seen.describe(r.wait, 0)
	what := outcome(ctx, err)
	end(r.wait, what, err)
	end(r.span, what, err)
}

// entered ends the span of the wait, and leaves the other one to the hold.
func (r *request) entered(hold *conch.Hold) *Hold {
	if r.wait == nil {
		return &Hold{Hold: hold, span: r.span}
	}

	r.seen.describe(r.wait, uint64(hold.Token()))
	end(r.wait, "entered", nil)
	r.span.SetAttributes(tokenKey.Int64(int64(hold.Token())))
	h := &Hold{Hold: hold, span: r.span, since: time.Now(), watched: make(chan struct{})}
	go h.watch()
	return h
}

// outcome says in a word how a call went that did not get the lock.
func outcome(ctx context.Context, err error) string {
	switch {
	case errors.Is(err, conch.ErrNotAcquired):
		return "not acquired"
	case errors.Is(err, conch.ErrClosed):
		return "closed"
	case ctx.Err() != nil:
		return "gave up"
	}
	return "failed"
}

// end ends a span.
func end(span trace.Span, outcome string, err error) {
	span.SetAttributes(outcomeKey.String(outcome))
	if err != nil && !errors.Is(err, conch.ErrNotAcquired) {
		span.SetStatus(codes.Error, err.Error())
	}
	span.End()
}

// Do is like [conch.Mutex.Do]: it calls f while holding the lock. The context of f
// carries the span. The status of the spans is about the lock only. They do not record
// the error of f.
func (m *Mutex) Do(ctx context.Context, f func(ctx context.Context, token conch.Token) error, options ...conch.Option) error {
	return m.DoHold(ctx, func(ctx context.Context, hold *Hold) error { return f(ctx, hold.Token()) }, options...)
}

// DoHold is like Do, but passes the hold to f. See [conch.Mutex.DoHold].
func (m *Mutex) DoHold(ctx context.Context, f func(ctx context.Context, hold *Hold) error, options ...conch.Option) error {
	ctx, r := m.request(ctx, options)
	var hold *Hold
	succeeded := false
	defer func() { // The lock is unlocked by now, even if f has panicked.
		switch {
		case succeeded: // A Close that begins after f has returned is no loss.
			hold.endSpan(nil)
		case hold != nil:
			hold.endSpan(hold.loss())
		}
	}()

	err := m.mutex.DoHold(ctx, func(ctx context.Context, inner *conch.Hold) error {
		hold = r.entered(inner)
		return f(ctx, hold)
	}, r.options...)
	if hold == nil {
		r.failed(ctx, err)
	}
	succeeded = err == nil
	return err
}

// Hold is a [conch.Hold] whose span ends with Unlock. If Unlock is never called, the
// span is never exported. This also applies to a hold that was lost.
type Hold struct {
	*conch.Hold
	span    trace.Span
	since   time.Time
	watched chan struct{} // closed when the hold has ended, and that is noted; nil if nothing is
}

// Context is like [conch.Hold.Context], with the span added. It carries no other values
// from the context that was passed to Lock.
func (h *Hold) Context() context.Context {
	return trace.ContextWithSpan(h.Hold.Context(), h.span)
}

// Run is like [conch.Hold.Run]. The context of f carries the span.
func (h *Hold) Run(ctx context.Context, f func(ctx context.Context) error) error {
	return h.Hold.Run(trace.ContextWithSpan(ctx, h.span), f)
}

// Unlock is like [conch.Hold.Unlock], and ends the span.
func (h *Hold) Unlock() error {
	err := h.Hold.Unlock()
	h.endSpan(err)
	return err
}

// endSpan ends the span of a hold whose Unlock has returned err.
func (h *Hold) endSpan(err error) {
	switch {
	case errors.Is(err, conch.ErrUnlocked):
		return
	case h.watched == nil:
		h.span.End()
		return
	}
	<-h.watched
	h.span.SetAttributes(holdKey.Float64(time.Since(h.since).Seconds()))
	what := "unlocked"
	switch {
	case errors.Is(err, conch.ErrClosed):
		what = "closed"
	case err != nil:
		what = "lost"
	}
	end(h.span, what, err)
}

// watch notes in the span, when it happens, that the holder is asked to give way, and that
// its hold is lost.
func (h *Hold) watch() {
	defer close(h.watched)
	ctx, asked := h.Hold.Context(), h.Asked()
	select {
	case <-asked:
	case <-ctx.Done():
	}
	select {
	case <-asked: // perhaps just before it ended
		by, reason := h.AskedBy()
		h.span.AddEvent("asked", trace.WithAttributes(byKey.String(by), askedKey.String(reason)))
	default:
	}
	<-ctx.Done()
	if cause := h.loss(); cause != nil {
		h.span.AddEvent("lost", trace.WithAttributes(lostKey.String(cause.Error())))
	}
}

// loss returns why a hold has ended, or nil if it was unlocked.
func (h *Hold) loss() error {
	if cause := context.Cause(h.Hold.Context()); !errors.Is(cause, context.Canceled) {
		return cause
	}
	return nil
}

package gate

import (
	"context"
	"time"

	"github.com/conchlock/conch/internal/jobs/reservation"
)

// The callers that wait for one lock all repeat the same question to the voters. They share the answers,
// so that a long queue asks no more often than a short one.

// shareTime is how long after its start a question is shared.
const shareTime = time.Second

// question is a call of Voters.Reservation.
type question struct {
	asked    time.Time
	answered chan struct{} // It is closed when the other fields are set.
	found    *reservation.Reservation
	err      error
}

// reservationSince is Voters.Reservation, but may use a question that another caller has asked after since.
// It then fails if that caller gives up.
func (g *Gate) reservationSince(ctx context.Context, lock string, since time.Time) (*reservation.Reservation, error) {
	q, shared := g.openQuestion(lock, since)
	if shared {
		select {
		case <-q.answered:
			return q.found, q.err
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
	}
	defer close(q.answered)
	forget := func() { g.questions.CompareAndDelete(lock, q) }
	time.AfterFunc(shareTime, forget)
	if q.found, q.err = g.voters.Reservation(ctx, lock); ctx.Err() != nil {
		forget()
	}
	return q.found, q.err
}

// openQuestion returns a question to share, or a new one that the caller must answer. Callers that
// have shared an answer wake up together, and only one of them may get the new question.
func (g *Gate) openQuestion(lock string, since time.Time) (q *question, shared bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	latest, _ := g.questions.Load(lock)
	if q, ok := latest.(*question); ok && q.asked.After(since) && time.Since(q.asked) < shareTime {
		return q, true
	}
	q = &question{asked: time.Now(), answered: make(chan struct{})}
	g.questions.Store(lock, q)
	return q, false
}

// Lacks reports whether the voters say that a lock has no such reservation. The answer may be a second old.
func (g *Gate) Lacks(ctx context.Context, lock string, s reservation.Selector) bool {
	r, err := g.reservationSince(ctx, lock, time.Time{})
	return err == nil && !s.Selects(r)
}

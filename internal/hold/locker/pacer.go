package locker

import (
	"context"
	"sync"
	"time"

	"github.com/conchlock/conch/internal/sys/backoff"
)

// reportGap is the time between two reports to the waiters of one lock. It lets five waiters have 20
// reports a second each.
const reportGap = 10 * time.Millisecond

// Pacer makes the waiters of a lock take turns with their progress reports. Each handoff changes the view
// of every waiter, so the cost of a busy lock would otherwise grow with the square of their number.
//
// The zero value is ready for use, and its methods are safe for concurrent use.
type Pacer struct {
	mu    sync.Mutex
	locks map[string]*turnstile
}

type turnstile struct {
	users int
	turn  chan struct{} // A channel serves its senders in order.
}

// Rest is called after a waiter has had a report. It returns when the waiter may have another one, or
// when ctx ends.
func (p *Pacer) Rest(ctx context.Context, lock string) {
	t := p.join(lock)
	defer p.leave(lock, t)

	select {
	case t.turn <- struct{}{}:
		backoff.Sleep(ctx, reportGap)
		<-t.turn
	case <-ctx.Done():
	}
}

func (p *Pacer) join(lock string) *turnstile {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.locks == nil {
		p.locks = make(map[string]*turnstile)
	}
	t := p.locks[lock]
	if t == nil {
		t = &turnstile{turn: make(chan struct{}, 1)}
		p.locks[lock] = t
	}
	t.users++
	return t
}

func (p *Pacer) leave(lock string, t *turnstile) {
	p.mu.Lock()
	defer p.mu.Unlock()
	t.users--
	if t.users == 0 {
		delete(p.locks, lock)
	}
}

package apitest

import (
	"context"
	"sync"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/hold/lease"
	"github.com/conchlock/conch/internal/hold/locker"
	"github.com/conchlock/conch/internal/jobs/memo"
	"github.com/conchlock/conch/internal/sys/clock"
	"github.com/conchlock/conch/internal/sys/env"
)

// keeper is one lock that a test can take away from its holder, and that remembers.
type keeper struct {
	turn chan struct{} // whoever has put something in holds the lock

	mu      sync.Mutex
	token   algo.Token
	memo    memo.Memo
	forgets []error // what is in the way, the next times
	full    bool    // The memo cannot grow.
	stalls  bool    // Changes are never confirmed.
	held    *kept
}

func newKeeper() *keeper { return &keeper{turn: make(chan struct{}, 1)} }

// mutex returns the lock as programs see it.
func (k *keeper) mutex() *conch.Mutex { return env.Open(new(conch.Mutex)).Locks(k).Mutex("x") }

func (k *keeper) Acquire(ctx context.Context, _ string, _ locker.Request) (locker.Hold, error) {
	select {
	case k.turn <- struct{}{}:
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	k.token++
	k.held = &kept{keeper: k, token: k.token}
	lease.NewGuard(clock.Now, nil).Init(&k.held.Lease, nil, nil)
	return k.held, nil
}

// lose takes the lock away from its holder.
func (k *keeper) lose() {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.held.End(conch.ErrLost)
}

// fail has the lock remember nothing the next times, for these reasons.
func (k *keeper) fail(why ...error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.forgets = why
}

// failure returns why the lock remembers nothing this time, if so. k.mu is held.
func (k *keeper) failure() (err error) {
	if len(k.forgets) > 0 {
		err, k.forgets = k.forgets[0], k.forgets[1:]
	}
	return err
}

// kept is a hold of that lock.
type kept struct {
	*keeper
	lease.Lease
	token algo.Token
	once  sync.Once
}

func (h *kept) Token() algo.Token          { return h.token }
func (h *kept) Lowest() algo.Token         { return h.token }
func (h *kept) TTL() time.Duration         { return conch.DefaultTTL }
func (h *kept) Downgrade(algo.Share) error { return nil }
func (h *kept) Share() algo.Share          { return algo.Share{} }
func (h *kept) Release() error {
	why := h.Drop(context.Canceled)
	h.once.Do(func() { <-h.turn })
	return why
}

func (h *kept) Recall(ctx context.Context) (*memo.Memo, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if err := h.failure(); err != nil {
		return nil, err
	}
	encoded, err := h.memo.Encode()
	if err != nil {
		return nil, err
	}
	return memo.Decode(encoded)
}

func (h *kept) Remember(ctx context.Context, change func(*memo.Memo) error) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	if err := h.failure(); err != nil {
		return err
	}
	if h.stalls {
		<-ctx.Done()
		return context.Cause(ctx)
	}
	var next memo.Memo
	next.Replace(&h.memo)
	if err := change(&next); err != nil {
		return err
	}
	if h.full && size(&next) > size(&h.memo) {
		return conch.ErrNotesFull
	}
	h.memo.Replace(&next)
	return nil
}

func size(m *memo.Memo) int {
	encoded, _ := m.Encode() // The memos of these tests are far from the limit.
	return len(encoded)
}

package join

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/algo/membership"
	"github.com/conchlock/conch/internal/peer/audit"
	"github.com/conchlock/conch/internal/rpc/fault"
)

// queue has the requests that wait for the next version. Each version takes a TTL, so one serves many.
type queue[T any] struct {
	mu      sync.Mutex
	waiting []*T
	filled  chan struct{} // has an element if somebody may be waiting
}

// add reports false if the queue is full.
func (q *queue[T]) add(request *T) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.waiting) >= membership.MaxMembers {
		return false
	}
	q.waiting = append(q.waiting, request)
	select {
	case q.filled <- struct{}{}:
	default:
	}
	return true
}

func (q *queue[T]) all() []*T {
	q.mu.Lock()
	defer q.mu.Unlock()
	return slices.Clone(q.waiting)
}

func (q *queue[T]) remove(request *T) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.waiting = slices.DeleteFunc(q.waiting, func(other *T) bool { return other == request })
}

// serve calls batch for as long as requests wait, until ctx ends.
func (q *queue[T]) serve(ctx context.Context, batch func()) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-q.filled:
		}
		for len(q.all()) > 0 {
			batch()
		}
	}
}

// entry is an invitation or a credential that waits to be listed.
type entry struct {
	by     audit.Author
	add    func(algo.Configuration) (algo.Configuration, error)
	taken  atomic.Bool // A proposal may have it.
	result chan error
}

// list is voters.Cluster.Amend for an edit that adds an invitation or a credential. Calls of one
// author share a version.
func (m *Member) list(ctx context.Context, by audit.Author, add func(algo.Configuration) (algo.Configuration, error)) error {
	if err := context.Cause(ctx); err != nil {
		return err
	}
	if err := m.cluster.Load().Survey().CheckNewSecret(); err != nil {
		return err
	}
	e := &entry{by: by, add: add, result: make(chan error, 1)}
	if !m.entries.add(e) {
		return refuseChange("too many invitations and credentials are being made: try again")
	}
	var err error
	select {
	case err := <-e.result:
		return err
	case <-ctx.Done():
		err = context.Cause(ctx)
	case <-m.ctx.Done():
		err = fault.ErrClosed
	}
	if m.entries.remove(e); e.taken.Load() {
		return fault.Errorf(fault.ErrUndecided, "%v. The secret may have been listed, but nobody has it", err)
	}
	return err
}

// listBatch proposes one version for the entries of the author who has waited longest. The audit log
// names one author for each version.
func (m *Member) listBatch() {
	waiting := m.entries.all()
	if len(waiting) == 0 {
		return
	}
	by := waiting[0].by
	ofAuthor := func() []*entry { return slices.DeleteFunc(m.entries.all(), func(e *entry) bool { return e.by != by }) }
	batch, refused := ofAuthor(), make(map[*entry]error)
	_, err := m.cluster.Load().Amend(m.ctx, by, func(c algo.Configuration) (algo.Configuration, error) {
		batch = ofAuthor()
		for _, e := range batch {
			e.taken.Store(true)
			next, err := e.add(c)
			if refused[e] = err; err == nil {
				c = next
			}
		}
		return c, nil
	})
	for _, e := range batch {
		m.entries.remove(e)
		e.result <- cmp.Or(refused[e], err)
	}
}

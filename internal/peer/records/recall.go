package records

import (
	"context"
	"errors"
	"time"

	"github.com/conchlock/conch/internal/jobs/memo"
	"github.com/conchlock/conch/internal/rpc/fault"
)

// Reader is the part of a locker.Hold that Recall needs.
type Reader interface {
	Recall(ctx context.Context) (*memo.Memo, error)
	Err() error
}

// Recall returns the memo of a hold. If relay cannot answer a sharer, as after a move, Recall asks the
// voters: nobody writes beside a sharer.
func (c *Cluster) Recall(ctx context.Context, lock string, h Reader) (*memo.Memo, error) {
	if m, err := h.Recall(ctx); !errors.Is(err, fault.ErrNoteUncertain) {
		return m, err
	}
	if deadline, ok := ctx.Deadline(); ok { // A client with a copy of the memo must hear the refusal in time.
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, time.Until(deadline)/2)
		defer cancel()
	}
	m, confirmed, err := c.skim(only(lock)).memo(ctx)
	if ended := h.Err(); ended != nil { // The memo may be that of a later holder.
		return nil, ended
	}
	if err != nil || !confirmed {
		return nil, fault.ErrNoteUncertain
	}
	return m, nil
}

// Newest returns the memo of a lock that a list would show. It is no older than the last one that was
// confirmed, but it may be a write that has failed.
func (c *Cluster) Newest(ctx context.Context, lock string) (*memo.Memo, error) {
	m, _, err := c.skim(only(lock)).memo(ctx)
	return m, err
}

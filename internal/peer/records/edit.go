package records

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/hold/locker"
	"github.com/conchlock/conch/internal/jobs/memo"
	"github.com/conchlock/conch/internal/peer/audit"
	"github.com/conchlock/conch/internal/rpc/fault"
	"github.com/conchlock/conch/view"
)

// Kind is the kind of an Edit.
type Kind uint8

// The kinds have these numbers on the wire.
const (
	ReadNote Kind = iota + 1
	SetNote
	Forget
	Pause
	Resume
)

// Edit reads or changes what one lock remembers.
type Edit struct {
	Kind  Kind
	Lock  string
	Token algo.Token // It names the hold within which the edit is made, unless it is 0.
	Note  []byte     // SetNote removes the note if this is empty.
	Key   string     // Forget forgets all runs if this is empty.

	Length     time.Duration // of a pause; 0 if it has no end
	By, Reason string        // of a pause; Cluster.Edit takes them from the author
	NoWait     bool          // A pause without a token returns as soon as it is stored.
}

// Result is the answer to an Edit.
type Result struct {
	Note  []byte // ReadNote
	Found bool   // There was something to forget, a job to pause, or a pause to end.
	Held  bool   // With NoWait: the pause was stored through a holder.
}

// Check normalizes an edit, and returns what is wrong with it, or nil.
func (e *Edit) Check() (err error) {
	if e.Lock, err = algo.LockName(e.Lock); err != nil {
		return err
	}
	if e.Kind < ReadNote || e.Kind > Resume {
		return fmt.Errorf("there is no edit of kind %d", e.Kind)
	}
	if e.Key != "" {
		if e.Key, err = memo.Key(e.Key); err != nil {
			return err
		}
	}
	return cmp.Or(memo.CheckNote(e.Note), memo.CheckPause(e.Length))
}

// Edit makes a checked edit. With a token, the peer that has this hold makes it. Otherwise a change
// takes the lock, and reading asks the voters.
func (c *Cluster) Edit(ctx context.Context, e Edit, by audit.Author) (r Result, err error) {
	if e.Kind != ReadNote {
		c.record(e.String(), by, audit.Access{Lock: e.Lock, Token: uint64(e.Token), Key: e.Key})
	}
	if e.Kind == Pause {
		e.By, e.Reason = by.By, by.Reason
	}
	switch {
	case e.Token != 0:
		r, err = c.atHolder(ctx, e)
		for fault.IsAnswer(ctx, err, fault.ErrAskAgain) { // See guardPause. An edit with a token has no order to check.
			r, err = c.atHolder(ctx, e)
		}
		if errors.Is(err, fault.ErrNoteUncertain) && e.Kind == ReadNote { // A sharer cannot tell, but nobody writes beside it.
			return c.readNote(ctx, e.Lock)
		}
		return r, err
	case e.Kind == ReadNote:
		return c.readNote(ctx, e.Lock)
	case e.Kind == Pause || e.Kind == Resume:
		return c.pauseOrResume(ctx, e, by)
	}
	h, err := c.acquire(ctx, e.Lock, e.String(), by)
	if err != nil {
		return Result{}, err
	}
	defer func() { _ = h.Release() }() // A change that was confirmed stays, even if the hold is lost by now.
	return e.within(ctx, h)
}

// Peers recognize each other's waiting edits by these parts of their labels, so they never change.
const (
	pauseName  = "pause"
	resumeName = "resume"
	labelBy    = " by "
)

// String names an edit for people.
func (e Edit) String() string {
	switch {
	case e.Kind == Forget:
		return "forget"
	case e.Kind == Pause:
		return pauseName
	case e.Kind == Resume:
		return resumeName
	case e.Kind == ReadNote:
		return "note get"
	case len(e.Note) == 0:
		return "note rm"
	}
	return "note set"
}

func (c *Cluster) readNote(ctx context.Context, lock string) (Result, error) {
	m, _, err := c.scan(only(lock)).memo(ctx)
	if err != nil {
		return Result{}, err
	}
	return Result{Note: m.Note()}, nil
}

// labelOf returns the label under which an edit waits for its lock.
func labelOf(what string, by audit.Author) string {
	label := what + labelBy + by.By
	if algo.CheckText("label", label) != nil { // It is too long.
		return what
	}
	return label
}

// acquire takes a lock in order to change its memo.
func (c *Cluster) acquire(ctx context.Context, lock, what string, by audit.Author) (locker.Hold, error) {
	h, err := c.Locks.Acquire(ctx, lock, locker.Request{Label: labelOf(what, by)})
	if err != nil && ctx.Err() != nil && !errors.Is(err, fault.ErrNotAcquired) && !errors.Is(err, fault.ErrClosed) {
		err = fmt.Errorf("%w: %w", fault.ErrNotAcquired, err)
	}
	return h, err
}

// A view may lag behind a hold that has just begun or moved. So its peer is looked for a few times.
const (
	looks     = 4
	lookPause = 100 * time.Millisecond
)

// atHolder has an edit made by the peer at which its hold is.
func (c *Cluster) atHolder(ctx context.Context, e Edit) (Result, error) {
	for look := 1; ; look++ {
		v, err := c.Look(ctx, e.Lock)
		if err != nil {
			return Result{}, err
		}
		l := v.Lock(e.Lock)
		holders := slices.Clip(l.Sharers)
		if l.Holder != nil {
			holders = append(holders, *l.Holder)
		}
		switch i := slices.IndexFunc(holders, func(h view.Holder) bool { return algo.Token(h.Token) == e.Token }); {
		case i >= 0 && holders[i].IsReservation():
			if r, err := c.editReserved(ctx, e); !errors.Is(err, ErrLookAgain) {
				return r, err
			}
		case i >= 0 && !holders[i].Silent:
			if r, err := c.store(algo.PeerName(holders[i].Peer)).Edit(ctx, e); look >= looks || !fault.IsAnswer(ctx, err, fault.ErrNotHeld) {
				return r, err
			}
		case i >= 0 || l.Lent != nil || v.Incomplete != "":
			return Result{}, fault.ErrSilent
		case look >= looks:
			return Result{}, fault.Errorf(fault.ErrNotHeld, "nobody holds it with token %d", e.Token)
		}
		select {
		case <-time.After(lookPause):
		case <-ctx.Done():
			return Result{}, context.Cause(ctx)
		}
	}
}

// within makes an edit as the holder of its lock.
func (e Edit) within(ctx context.Context, h locker.Hold) (r Result, err error) {
	if e.Kind == ReadNote {
		m, err := h.Recall(ctx)
		if err != nil {
			return Result{}, err
		}
		return Result{Note: m.Note()}, nil
	}
	// A removal is written even if there seems to be nothing to remove: a write that has failed may
	// be on one voter's disk, and would otherwise turn up later.
	err = h.Remember(ctx, func(m *memo.Memo) error {
		if e.Kind == SetNote {
			return m.SetNote(e.Note, cmp.Or(e.Token, h.Token()))
		}
		r.Found = e.changeJob(m)
		return nil
	})
	return r, err
}

// changeJob applies a Pause, Resume or Forget, and returns Result.Found.
func (e Edit) changeJob(m *memo.Memo) (found bool) {
	switch {
	case e.Kind == Pause:
		found = m.IsJob()
		m.Pause(m.ClusterTime(time.Now()), e.Length, e.By, e.Reason)
		return found
	case e.Kind == Resume:
		return m.Resume(m.ClusterTime(time.Now()))
	case e.Key == "":
		return m.ForgetAll()
	}
	return m.Forget(e.Key)
}

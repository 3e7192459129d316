package records

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/jobs/memo"
	"github.com/conchlock/conch/internal/peer/audit"
	"github.com/conchlock/conch/internal/rpc/fault"
	"github.com/conchlock/conch/internal/text/age"
	"github.com/conchlock/conch/view"
)

// pruneWait is how long Prune waits for a lock that others hold.
const pruneWait = 5 * time.Second

// Pruning selects what Prune removes. Package conch documents the fields.
type Pruning struct {
	Prefix      string
	Notes, Jobs bool
	OlderThan   time.Duration
	DryRun      bool
	Released    bool
}

// Check normalizes a pruning, and returns what is wrong with it, or nil.
func (p *Pruning) Check() (err error) {
	switch {
	case p.Notes && p.Jobs, p.Released == (p.Notes || p.Jobs):
		return errors.New("choose one thing to prune: notes, jobs or released locks")
	case p.OlderThan < 0:
		return fmt.Errorf("an age of %s is negative", p.OlderThan)
	case !p.Jobs && p.OlderThan != 0:
		return errors.New("released locks and notes have no age: prune them by prefix alone")
	}
	p.Prefix, err = Prefix(p.Prefix)
	return err
}

// String names a pruning for people.
func (p Pruning) String() string {
	switch {
	case p.Released:
		return "prune released"
	case p.Notes:
		return "prune notes"
	}
	return "prune jobs"
}

// selects reports whether a memo has something to remove.
func (p Pruning) selects(m *memo.Memo) bool {
	switch {
	case p.Released:
		encoded, err := m.Encode()
		return err == nil && len(encoded) == 0
	case p.Notes:
		return len(m.Note()) > 0
	}
	return m.Idle(m.ClusterTime(time.Now()), p.OlderThan)
}

// Permit says what the caller of Prune may do.
type Permit struct {
	// Sees reports whether a lock exists for the caller.
	Sees func(lock string) bool
	// Takes returns why the caller may not change a lock, or nil.
	Takes func(lock string) error
}

// Prune removes what a checked pruning selects.
func (c *Cluster) Prune(ctx context.Context, p Pruning, by audit.Author) (view.Pruned, error) {
	return c.PruneFor(ctx, p, by, Permit{func(string) bool { return true }, func(string) error { return nil }})
}

// PruneFor is Prune for a caller with limited rights. It changes nothing unless the caller may take all
// selected locks that it sees.
func (c *Cluster) PruneFor(ctx context.Context, p Pruning, by audit.Author, may Permit) (r view.Pruned, err error) {
	locks, err := c.selected(ctx, p, may)
	// Without a lock, no right was checked, and the caller must not be able to flood the audit log.
	if err != nil || p.DryRun || len(locks) == 0 {
		return view.Pruned{Removed: len(locks)}, err
	}
	entry := audit.Access{Prefix: &p.Prefix, Count: len(locks)}
	if p.Jobs {
		entry.OlderThan = age.Exact(p.OlderThan)
	}
	c.record(p.String(), by, entry)
	for few := range parts(locks) {
		errs := make([]error, len(few))
		var all sync.WaitGroup
		for i, s := range few {
			if errs[i] = may.Takes(s.Lock); errs[i] == nil { // The right may have been withdrawn since.
				all.Go(func() { errs[i] = c.prune(ctx, s.Lock, p, by) })
			}
		}
		all.Wait()
		for i, failed := range errs {
			switch {
			case failed == nil:
				r.Removed++
			case errors.Is(failed, errUnchanged):
			case errors.Is(failed, fault.ErrNotAcquired) && ctx.Err() == nil:
				r.Busy++
			case err == nil:
				err = fmt.Errorf("lock %q: %w", few[i].Lock, failed)
			}
		}
		if err != nil {
			return r, fmt.Errorf("%d of %d were removed; prune again to continue: %w", r.Removed, len(locks), err)
		}
	}
	return r, nil
}

// selected lists the locks that have something to remove. It fails if one could be missing.
func (c *Cluster) selected(ctx context.Context, p Pruning, may Permit) (locks []Saved, _ error) {
	ahead := c.Node.Peers.ClockAhead()
	s := c.scan(algo.Query{Prefix: p.Prefix})
	for s.empties = p.Released; !s.done; {
		memos, err := s.next(ctx)
		if err = cmp.Or(err, s.doubt); err != nil {
			return nil, err
		}
		if silent := s.silentVoters(); p.Released && len(silent) > 0 {
			return nil, fault.Errorf(fault.ErrIncomplete, "released locks can only be pruned while all voters are up, and %s does not answer: start or replace that voter", silent[0].Peer)
		}
		for _, kept := range memos {
			if !may.Sees(kept.Lock) {
				continue
			}
			m, err := memo.Decode([]byte(kept.Text))
			if err != nil {
				return nil, fmt.Errorf("lock %q: %w", kept.Lock, err)
			}
			if m.ClockAhead = ahead; !p.selects(m) {
				continue
			}
			if err := may.Takes(kept.Lock); err != nil {
				return nil, err
			}
			locks = append(locks, Saved{kept.Lock, kept.Text})
		}
	}
	return locks, nil
}

// prune changes one lock. Its job may have run since it was selected, so prune judges again as the
// holder, and returns errUnchanged if there is nothing to remove.
func (c *Cluster) prune(ctx context.Context, lock string, p Pruning, by audit.Author) error {
	waiting, cancel := context.WithTimeout(ctx, pruneWait)
	defer cancel()
	h, err := c.acquire(waiting, lock, p.String(), by)
	if err != nil {
		return err
	}
	defer func() { _ = h.Release() }() // A change that was confirmed stays.
	writing, cancel := context.WithTimeout(ctx, restoreTime)
	defer cancel()
	return h.Remember(writing, func(m *memo.Memo) error {
		switch {
		case !p.selects(m):
			return errUnchanged
		case p.Released: // Voters erase an empty memo once all of them have stored it (rule 50 of relay).
			return nil
		case p.Notes:
			return m.SetNote(nil, h.Token())
		}
		m.ForgetJob(m.ClusterTime(time.Now()))
		return nil
	})
}

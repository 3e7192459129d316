package partition

import (
	"bytes"
	"context"
	"slices"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/view"
)

// lead keeps the plan in the hold's note in step with the active replicas, until ctx ends.
func (r *replica) lead(ctx context.Context, hold *conch.Hold) error {
	stored, err := hold.Note(ctx)
	if err != nil {
		return err
	}
	current := r.read(stored)
	if current == nil {
		current = make(plan, r.n)
	}

	// The previous leader's last write may have failed, and then readers disagree until the next one.
	written := false

	// Each renewal of the leases brings a view, so a new member gets its share without a timer.
	return r.locks.Watch(ctx, r.name+activeSuffix, func(v view.View) error {
		replicas := eligible(v.Lock(r.name+activeSuffix).Sharers, current, v.At.Add(-hold.TTL()*3/2))
		if v.Incomplete != "" || len(replicas) == 0 {
			return nil
		}
		current = current.rebalance(replicas)

		// An operator may have changed the note.
		stored, err := hold.Note(ctx)
		if err != nil {
			return err
		}
		note := current.encode()
		if written && bytes.Equal(note, stored) {
			return nil
		}
		written = true
		return hold.SetNote(ctx, note)
	})
}

// eligible returns the members that may own partitions, the oldest first.
//
// A member that has joined after the cutoff has to wait. It may replace a crashed process, whose holds last
// for up to 1.5 TTLs, and together they would keep two shares idle. If no member is older, as at the start
// of a service, nobody waits.
//
// A silent member may be dead, or moving to another peer. It stays if it is an owner, but does not become one.
func eligible(members []view.Holder, current plan, cutoff time.Time) (replicas []uint64) {
	isProven := func(h view.Holder) bool { return !h.Silent && !h.Since.After(cutoff) }
	allNew := !slices.ContainsFunc(members, isProven)

	for _, h := range members {
		mayBegin := isProven(h) || (allNew && !h.Silent)
		if mayBegin || slices.Contains(current, h.Token) {
			replicas = append(replicas, h.Token)
		}
	}
	return replicas[:min(len(replicas), MaxReplicas)]
}

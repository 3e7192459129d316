package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"time"

	"github.com/conchlock/conch/internal/failover"
)

// headStart is how long a peer has to answer before the next one is asked, too.
const headStart = 150 * time.Millisecond

// choice is one run of choose. All callers share it and none can cancel it, so callers with short
// deadlines get past a silent address.
type choice struct {
	done chan struct{}
	link *link
	err  error
}

// pick returns a link for a call that needs no session. If there is a choice, its peer has
// just answered, so the call itself is sent only once.
func (d *directory) pick(ctx context.Context) (*link, error) {
	d.mu.Lock()
	if d.choosing == nil {
		next := &choice{done: make(chan struct{})}
		d.choosing = next
		go func() {
			next.link, next.err = d.choose()
			d.mu.Lock()
			defer d.mu.Unlock()
			d.choosing = nil
			close(next.done)
		}()
	}
	running := d.choosing
	d.mu.Unlock()
	select {
	case <-running.done:
		return running.link, cmp.Or(context.Cause(d.ctx), running.err)
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
}

// choose returns a link to the first peer that is ready, beginning with the one that has answered
// last. If none is ready, it takes one that is not.
func (d *directory) choose() (*link, error) {
	targets, err := d.targets()
	if err != nil {
		return nil, err
	}
	if len(targets) == 1 && !d.learns {
		return d.link(targets[0]), nil
	}
	d.mu.Lock()
	first := max(0, slices.Index(targets, d.last))
	d.mu.Unlock()
	errs := make(map[target]error)
	admitted := func(m member) bool {
		errs[m.at] = d.admit(m)
		return errs[m.at] == nil
	}
	ctx, cancel := context.WithTimeout(d.ctx, failover.AttemptTime)
	defer cancel()
	var unready *member
	for m, err := range d.rolls(ctx, slices.Concat(targets[first:], targets[:first])) {
		switch {
		case err != nil:
			errs[m.at] = err
		case m.ready() && admitted(m):
			d.learn(m.roll.GetClientAddrs())
			return d.link(m.at), nil
		case !m.ready() && unready == nil: // The others still get their turns.
			unready = &m
			defer time.AfterFunc(time.Duration(2*len(targets))*headStart, cancel).Stop()
		}
	}
	if unready != nil && admitted(*unready) {
		return d.link(unready.at), nil
	}
	return nil, summarize(targets, errs)
}

// rolls asks the targets in turn, and yields their answers until all have answered or ctx ends.
// While one hangs, the others are asked again.
func (d *directory) rolls(ctx context.Context, targets []target) iter.Seq2[member, error] {
	type result struct {
		member
		err error
	}
	return func(yield func(member, error) bool) {
		results, asking := make(chan result, len(targets)), make(map[target]bool)
		next := time.NewTimer(0)
		defer next.Stop()
		for turns := 0; turns < len(targets) || len(asking) > 0; {
			select {
			case <-next.C:
				if t := targets[turns%len(targets)]; !asking[t] {
					asking[t] = true
					go func() {
						roll, err := d.link(t).roll(ctx)
						results <- result{member{t, roll}, err}
					}()
				}
				turns++
				next.Reset(headStart)
			case r := <-results:
				if delete(asking, r.at); !yield(r.member, r.err) {
					return
				}
				if turns < len(targets) {
					next.Reset(0)
				}
			case <-ctx.Done():
				return
			}
		}
	}
}

// summarize returns the refusal of a peer if there is one, and otherwise the errors of all targets.
func summarize(targets []target, errs map[target]error) error {
	var all []error
	for _, t := range targets {
		err := errs[t]
		if err == nil || errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled) {
			err = fmt.Errorf("%w at %s within %s", ErrNoPeer, t, failover.AttemptTime)
		} else if !errors.Is(err, ErrNoPeer) {
			return err
		}
		all = append(all, err)
	}
	return errors.Join(slices.CompactFunc(all, func(a, b error) bool { return a.Error() == b.Error() })...)
}

package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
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

// choose asks the targets in turn, beginning with the one that has answered last, and returns the
// first peer that is ready. If none is, it takes one that is not.
func (d *directory) choose() (*link, error) {
	targets, err := d.targets()
	if err != nil {
		return nil, err
	}
	if len(targets) == 1 {
		return d.link(targets[0]), nil
	}
	ctx, cancel := context.WithTimeout(d.ctx, failover.AttemptTime)
	defer cancel()
	type result struct {
		member
		err error
	}
	results, asking, errs := make(chan result, len(targets)), make(map[target]bool), make(map[target]error)
	d.mu.Lock()
	first := max(0, slices.Index(targets, d.last))
	d.mu.Unlock()
	var unready *member
	for turn := 0; turn < len(targets) || len(asking) > 0 && ctx.Err() == nil && (unready == nil || turn < 2*len(targets)); turn++ {
		if t := targets[(first+turn)%len(targets)]; !asking[t] && (turn < len(targets) || unready == nil) {
			asking[t] = true
			go func() {
				roll, err := d.link(t).roll(ctx)
				results <- result{member{t, roll}, err}
			}()
		}
		for timeout := time.After(headStart); timeout != nil; {
			select {
			case <-timeout:
				timeout = nil
			case r := <-results:
				if delete(asking, r.at); turn+1 < len(targets) || len(asking) == 0 {
					timeout = nil
				}
				if errs[r.at] = r.err; r.err == nil && !r.ready() {
					unready = cmp.Or(unready, &r.member)
				} else if r.err == nil {
					if errs[r.at] = d.admit(r.member); errs[r.at] == nil {
						return d.link(r.at), nil
					}
				}
			}
		}
	}
	if unready != nil {
		if errs[unready.at] = d.admit(*unready); errs[unready.at] == nil {
			return d.link(unready.at), nil
		}
	}
	return nil, summarize(targets, errs)
}

// summarize returns the refusal of a peer if there is one, and otherwise the errors of all targets.
func summarize(targets []target, errs map[target]error) error {
	var all []error
	for _, t := range targets {
		err := errs[t]
		if err == nil || errors.Is(err, context.DeadlineExceeded) {
			err = fmt.Errorf("%w at %s within %s", ErrNoPeer, t, failover.AttemptTime)
		} else if !errors.Is(err, ErrNoPeer) {
			return err
		}
		all = append(all, err)
	}
	return errors.Join(slices.CompactFunc(all, func(a, b error) bool { return a.Error() == b.Error() })...)
}

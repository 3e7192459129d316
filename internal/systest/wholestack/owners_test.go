package wholestack

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/conchlock/conch"
)

// This file has the programs of the runs with reservations, and the judge of detached locks.

const (
	leasedJob    = "export"
	pipelineLock = "deploy"
	// These locks have no rivals, so every fault meets both kinds of reservation.
	keptLease, keptDetached = "kept/lease", "kept/detached"
	// leaseReserve is the part of a lease that an outage must leave, according to conch.WithLease.
	leaseReserve = 10*time.Second + 2*firstTTL
)

func (s *reservedRun) programs() (list []*program) {
	add := func(kind string, t task, interval time.Duration) {
		list = append(list, s.atClient(kind, pick(s.rng, s.clients), t, interval), s.inPeer(kind, pick(s.rng, s.names), t, interval))
	}
	add("lessee", s.holdLease, 8*time.Second)
	add("job", s.runLeasedJob, 8*time.Second)
	add("pipeline", (*program).runPipeline, 4*time.Second)
	add("rival", (*program).intrude, 4*time.Second)
	return append(list, s.atClient("keeper", s.clients[0], s.keepLease, time.Second), s.atClient("keeper", s.clients[1], (*program).keepDetached, time.Second))
}

// intrude asks for a plain hold of a lock that is often reserved.
func (p *program) intrude(ctx context.Context) {
	ctx, cancel := p.timeout(ctx)
	defer cancel()
	lock, kind := pick(p.rng, append(busyLocks(), pipelineLock, pipelineLock)), pick(p.rng, []string{"plain holder", "reader"})
	if h, err := p.acquire(ctx, lock, kind == "reader", p.rng.IntN(2) == 0); err == nil {
		if p.count(kind); p.use(ctx, h) {
			pause(h.Context(), upTo(p.rng, time.Second))
		}
		p.holds.unlock(h, false)
	}
}

// inherit checks that a lock becomes free once nothing is broken and all owners are gone.
func (p *program) inherit(lock string) {
	const limit = longLease + longLease*3*drift/1e6 + settling
	err := within(limit, func(ctx context.Context) error {
		h, err := p.acquire(ctx, lock, false, false)
		if err != nil {
			return err
		}
		defer p.holds.unlock(h, true)
		return p.readNote(ctx, h)
	})
	if err != nil {
		p.failf("%s does not get %s within %v after the last owner has gone: %v", p.name, lock, limit, err)
	}
}

// underLease calls work with a long lease, and judges a loss of that lease.
func (s *reservedRun) underLease(ctx context.Context, p *program, lock string, length time.Duration, work func(*hold), options ...conch.Option) error {
	waiting, cancel := p.timeout(ctx)
	defer cancel()
	host, _ := p.api().(*conch.Peer)
	h, err := p.acquire(waiting, lock, false, p.rng.IntN(5) == 0, append(options, conch.WithLease(length), noWarnings())...)
	if err != nil {
		return err
	}
	p.count("long lease")
	p.logf("%s has a lease of %v", p.name, length)
	before := p.totals()
	stop := context.AfterFunc(h.Context(), func() {
		cause := context.Cause(h.Context())
		if host != nil && (host.Err() != nil || errors.Is(cause, conch.ErrClosed)) { // The program has died with its peer.
			return
		}
		if broken := s.outages.inLast(length); broken <= max(0, length-leaseReserve) {
			p.failf("%s loses its lease of %v on %s in an outage of %v: %v", p.name, length, lock, broken, cause)
		}
		p.count("lost lease")
	})
	if work(h); stop() {
		p.countOutlasted("lease", before)
	}
	p.holds.unlock(h, false)
	return nil
}

func (p *program) leaseLength() time.Duration {
	return pick(p.rng, []time.Duration{4 * firstTTL, longLease})
}

// keepLease holds a long lease until the lease is lost or the run ends.
func (s *reservedRun) keepLease(p *program, ctx context.Context) {
	_ = s.underLease(ctx, p, keptLease, longLease, func(h *hold) { // The task is repeated.
		select {
		case <-ctx.Done():
		case <-h.Context().Done():
		}
	})
}

// holdLease reads and writes a note under a long lease.
func (s *reservedRun) holdLease(p *program, ctx context.Context) {
	_ = s.underLease(ctx, p, pick(p.rng, busyLocks()), p.leaseLength(), func(h *hold) { // The lock may be taken.
		for steps := p.rng.IntN(4); steps > 0 && pause(ctx, upTo(p.rng, longLease)); steps-- {
			p.updateNote(ctx, h)
		}
	})
}

func (p *program) updateNote(ctx context.Context, h *hold) {
	ctx, cancel := p.timeout(ctx)
	defer cancel()
	if note := p.nextNote(); p.readNote(ctx, h) == nil {
		p.records.write(p.name, register{lock: h.Lock()}, note, inHold, func() error { return h.SetNote(ctx, []byte(note)) })
	}
}

// runLeasedJob runs a job under a long lease, unless the job is done.
func (s *reservedRun) runLeasedJob(p *program, ctx context.Context) {
	r, began := register{leasedJob, key(int(time.Since(p.began) / (2 * keyLasts)))}, p.records.now()
	err := s.underLease(ctx, p, r.lock, p.leaseLength(), func(h *hold) {
		p.count("leased job")
		p.records.readInHold(p.name, r, "", began)
		pause(ctx, keyLasts-upTo(p.rng, keyLasts))
		p.records.write(p.name, r, done, inHold, func() error { return h.Complete(ctx) })
	}, conch.Once(r.key), untilDone())
	if errors.Is(err, conch.ErrDone) {
		p.count("skipped job")
		p.records.readInHold(p.name, r, done, began)
	}
}

// detached is a detached lock as the judge knows it. The mutex of holds protects its last two fields.
type detached struct {
	lock, owner string
	until       time.Time // The owner relies on the lock until then.
	successor   string    // the first who has had the lock since
}

// supersede judges the detached locks when somebody gets a lock, as the owner of own or nil. s.mu is held.
func (s *holds) supersede(lock, who string, own *detached) {
	s.detached = slices.DeleteFunc(s.detached, func(d *detached) bool {
		if d.lock != lock || d == own {
			return false
		}
		if left := time.Until(d.until); left > 0 {
			s.failf("%s and %s both hold %s, which is reserved for another %v", d.owner, who, lock, left)
		} else if !d.until.IsZero() {
			s.count("expiry")
		}
		d.successor = who
		return true
	})
}

// rely judges a confirmed Acquire or Renew, after which the owner relies on its lock until a time.
func (s *holds) rely(d *detached, until time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if d.until = until; time.Until(until) <= 0 {
		return
	}
	for _, h := range s.inside[d.lock] {
		if h.under != d && h.Context().Err() == nil {
			s.failf("%s and %s both hold %s", h.who, d.owner, d.lock)
		}
	}
	if s.supersede(d.lock, d.owner, d); !slices.Contains(s.detached, d) {
		s.detached = append(s.detached, d)
	}
}

// shorten comes before a call that may end a reservation at a time, even if the call fails.
func (s *holds) shorten(d *detached, until time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if until.Before(d.until) {
		d.until = until
	}
}

// asOwner judges a call that succeeds only for the owner of a lock.
func (s *holds) asOwner(d *detached, what string, call func() error) error {
	s.mu.Lock()
	before := *d
	s.mu.Unlock()
	err := call()
	s.logf("%s asks for a %s of %s: %v", d.owner, what, d.lock, err)
	switch refused := errors.Is(err, conch.ErrNotReserved); {
	case err == nil && before.successor != "":
		s.failf("%s gets a %s of %s after %s has had that lock", d.owner, what, d.lock, before.successor)
	case err == nil:
		s.count(what)
	case refused && time.Until(before.until) > 0:
		s.failf("%s loses %s, which is reserved for another %v", d.owner, d.lock, time.Until(before.until))
	case refused:
		s.count("refused owner")
	case errors.Is(err, conch.ErrNotesFull):
		s.count("write refused by most disks")
	}
	return err
}

// pipeline is one owner of a detached lock. Each of its calls may come from another machine.
type pipeline struct {
	*program
	*detached
	lengths []time.Duration // Each call asks for one of these.
}

func (p *program) newPipeline(lock string, lengths ...time.Duration) pipeline {
	p.written++
	return pipeline{p, &detached{lock: lock, owner: fmt.Sprintf("%s/%d", p.name, p.written)}, lengths}
}

// keepDetached renews a detached lock until the lock is lost or the run ends. Each attempt to acquire the
// lock gets a little more time, so that one is likely to end between its write and the confirmation.
func (p *program) keepDetached(ctx context.Context) {
	l := p.newPipeline(keptDetached, longLease)
	pause(ctx, firstTTL) // Other programs set the mark meanwhile.
	for limit := time.Millisecond; ctx.Err() == nil && !l.begin(ctx, limit); limit = min(limit*4/3, longLease) {
		pause(ctx, limit)
	}
	defer l.release()
	for before := p.totals(); pause(ctx, 3*firstTTL/2); {
		if err := l.renew(ctx, "renewal"); errors.Is(err, conch.ErrNotReserved) {
			return
		} else if err == nil {
			p.countOutlasted("owner", before)
			before = p.totals()
		}
	}
}

// runPipeline acquires a detached lock, works in steps, and releases the lock or abandons it.
func (p *program) runPipeline(ctx context.Context) {
	l := p.newPipeline(pick(p.rng, []string{"x", pipelineLock, pipelineLock}), time.Second, longLease/4, longLease/2)
	if !l.begin(ctx, pick(p.rng, []time.Duration{longLease / 2, upTo(p.rng, 300*time.Millisecond)})) {
		return
	}
	for steps := p.rng.IntN(6); steps > 0 && pause(ctx, upTo(p.rng, longLease/2)); steps-- {
		if p.rng.IntN(2) == 0 {
			l.step(ctx)
		}
		if err := l.renew(ctx, "renewal"); errors.Is(err, conch.ErrNotReserved) {
			break
		}
	}
	if p.rng.IntN(3) > 0 {
		l.release()
	}
}

func (l pipeline) mutex() *conch.Mutex {
	if l.rng.IntN(3) == 0 {
		return pick(l.rng, l.cluster.Peers()).Mutex(l.lock)
	}
	return l.api().Mutex(l.lock)
}

// begin reports whether the owner has got the lock, if only by a call that has failed.
func (l pipeline) begin(ctx context.Context, limit time.Duration) bool {
	waiting, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	length, sent := pick(l.rng, l.lengths), time.Now()
	err := l.mutex().Reservation(l.owner).Acquire(waiting, length)
	switch l.logf("%s acquires %s for %v: %v", l.owner, l.lock, length, err); {
	case err == nil:
		l.holds.rely(l.detached, sent.Add(length))
	case l.renew(ctx, "renewal") == nil:
		l.count("unconfirmed acquire that was stored")
	default:
		return false
	}
	return true
}

func (l pipeline) renew(ctx context.Context, what string) error {
	ctx, cancel := l.timeout(ctx)
	defer cancel()
	length := pick(l.rng, l.lengths)
	until := time.Now().Add(length)
	l.logf("%s wants %s for %v", l.owner, l.lock, length)
	l.holds.shorten(l.detached, until)
	err := l.holds.asOwner(l.detached, what, func() error { return l.mutex().Reservation(l.owner).Renew(ctx, length) })
	if err == nil {
		l.holds.rely(l.detached, until)
	}
	return err
}

func (l pipeline) step(ctx context.Context) {
	waiting, cancel := l.timeout(ctx)
	defer cancel()
	h, before := &hold{who: l.owner, under: l.detached}, l.holds.highest(l.lock)
	err := l.holds.asOwner(l.detached, "step", func() (err error) {
		h.Hold, err = l.mutex().Lock(waiting, conch.WithOwner(l.owner))
		return err
	})
	if err != nil {
		return
	}
	l.holds.enter(h, before)
	defer l.holds.unlock(h, false)
	if l.updateNote(ctx, h); pause(h.Context(), upTo(l.rng, firstTTL)) && l.rng.IntN(2) == 0 {
		_ = l.renew(h.Context(), "renewal in a step") // The judge has seen the result.
	}
}

func (l pipeline) release() {
	ctx, cancel := l.timeout(context.Background())
	defer cancel()
	l.holds.shorten(l.detached, time.Time{})
	had, err := l.mutex().Reservation(l.owner).Release(ctx)
	if l.logf("%s releases %s: %v, %v", l.owner, l.lock, had, err); had {
		l.count("release by the owner")
	}
}

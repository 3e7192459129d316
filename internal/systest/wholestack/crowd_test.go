package wholestack

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/client"
	"github.com/conchlock/conch/internal/testkit/longtest"
)

const (
	crowdedLock = "crowded"
	// waitersPerClient is about twice what a session takes.
	waitersPerClient = 2000
)

// TestCrowdedStack is TestWholeStack with two clients that each keep a crowd of waiters on one lock. Their
// other callers must get in, and they must not lose a hold unless a fault explains the loss.
func TestCrowdedStack(t *testing.T) {
	longtest.Skip(t)
	start := func(t *testing.T, seed uint64) (*run, func()) {
		r := newRun(t, seed, false)
		return r, r.playWithCrowd
	}
	playSeeds(t, seeds(longtest.Rounds(4, 8, 24)), start, []string{"entry from a crowd", "call beside a crowd", "hold beside a crowd", resume})
}

func (r *run) playWithCrowd() {
	ctx, stop := context.WithCancel(context.Background())
	var working sync.WaitGroup
	defer working.Wait()
	defer stop() // Package conchtest may end this goroutine with Fatal.

	crowded := r.clients[:2]
	programs := r.programs()
	for _, c := range crowded {
		programs = append(programs, r.atClient("bystander", c, (*program).holdBesideCrowd, time.Second))
		for range waitersPerClient {
			programs = append(programs, r.atClient("waiter", c, (*program).waitInCrowd, time.Second))
		}
	}
	for _, p := range programs {
		working.Go(func() { p.work(ctx) })
	}

	o := newOperator(r)
	defer o.leave()
	for i := 0; i < episodes && !r.failed(); i++ {
		o.episode()
		o.wait(settling) // Data that a fault has delayed arrives by then.
		for _, c := range crowded {
			o.checkBesideCrowd(c)
		}
	}
}

// waitInCrowd waits for the crowded lock for as long as it takes. The holds are long, so the crowd stays.
func (p *program) waitInCrowd(ctx context.Context) {
	h, err := p.acquire(ctx, crowdedLock, false, false)
	if err != nil {
		p.judgeRefusal(crowdedLock, err)
		return
	}
	p.count("entry from a crowd")
	pause(ctx, upTo(p.rng, longestTTL))
	p.holds.unlock(h, p.mustLast)
}

// holdBesideCrowd keeps some locks of its own through whatever faults come.
func (p *program) holdBesideCrowd(ctx context.Context) {
	for i := range manyLocks {
		lock := fmt.Sprintf("%s/%02d", p.name, i)
		h, err := p.acquire(ctx, lock, false, false)
		if err != nil {
			p.judgeRefusal(lock, err)
			return
		}
		defer p.holds.unlock(h, p.mustLast)
		p.count("hold beside a crowd")
	}
	pause(ctx, 5*longestTTL)
}

// judgeRefusal checks that a call has not failed because of the crowd.
func (p *program) judgeRefusal(lock string, err error) {
	if errors.Is(err, client.ErrTooMany) {
		p.failf("%s finds no room for %s: %v", p.name, lock, err)
	}
}

// checkBesideCrowd checks that a client gets a lock, runs a job and leads while nothing is broken, and that
// its holds last.
func (o *operator) checkBesideCrowd(c remote) {
	lock, job, lead := o.freshLock(), o.freshLock(), o.freshLock()
	err := within(time.Minute, func(ctx context.Context) error {
		return c.Mutex(lock).Do(ctx, func(ctx context.Context, _ conch.Token) error {
			return c.Lead(ctx, lead, func(ctx context.Context, leading *conch.Hold) error {
				err := c.Mutex(job).Do(ctx, func(ctx context.Context, _ conch.Token) error {
					pause(ctx, longestTTL)
					return nil
				}, conch.Once("today"))
				if leading.Context().Err() != nil { // Lead would hide the loss.
					o.failf("%s loses the lead although nothing is broken: %v", c.name, context.Cause(leading.Context()))
				}
				return err
			})
		})
	})
	o.count("call beside a crowd")
	if err != nil {
		o.failf("%s fails beside its crowd although nothing is broken: %v", c.name, err)
	}
}

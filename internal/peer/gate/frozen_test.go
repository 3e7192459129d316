package gate_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/client"
	"github.com/conchlock/conch/conchtest"
	"github.com/conchlock/conch/internal/hold/locker"
	"github.com/conchlock/conch/internal/jobs/reservation"
	"github.com/conchlock/conch/internal/sys/env"
)

// Both edits wait for a frozen step, and race when it thaws.
func TestResumeBehindFrozenStepLeavesLaterPause(t *testing.T) {
	t.Parallel()
	for _, peer := range []string{"a", "b", "c"} {
		synctest.Test(t, func(t *testing.T) {
			c := cluster{conchtest.NewInvited(t, 3, func(cfg *conch.Config) { cfg.TTL = 30 * time.Second }), t}
			ctx, owner := c.within(10*time.Minute), c.at("a").Reservation("build")
			c.want(owner.Acquire(ctx, time.Hour), nil)
			frozen := c.Client("a", func(cfg *client.Config) { cfg.Eager = true })
			step := c.lock(frozen.Mutex("x"), conch.WithOwner("build"))
			c.CutClient(frozen)
			resumed := make(chan error, 1)
			go func() {
				_, err := c.Peer(peer).ResumeJob(ctx, "x", 0, operator)
				resumed <- err
			}()
			pass(3 * time.Second)
			time.AfterFunc(time.Second, func() { c.HealClient(frozen) })
			_, err := c.Peer("b").StorePause(ctx, "x", conch.Pausing{}, operator)
			c.want(err, nil)
			if err := <-resumed; !errors.Is(err, conch.ErrPaused) {
				c.want(err, nil)
			}
			c.want(step.Unlock(), nil)
			c.releases(owner, true)
			_, err = c.at("c").Lock(ctx, conch.Once("k"))
			c.want(err, conch.ErrPaused)
		})
	}
}

func TestConcurrentPausesByToken(t *testing.T) {
	run(t, func(c cluster) {
		h := c.lock(c.Client("a", func(cfg *client.Config) { cfg.Eager = true }).Mutex("x"))
		env.Open(c.Cluster).Delay(time.Millisecond, time.Millisecond)
		paused := make(chan error)
		for _, peer := range []string{"b", "c"} {
			go func() {
				_, err := c.Peer(peer).PauseJob(c.soon(), "x", h.Token(), 0, operator)
				paused <- err
			}()
		}
		c.want(errors.Join(<-paused, <-paused), nil)
	})
}

// The step has moved, and the message that says so is still on its way.
func TestCloseWaitsForNewsOfAMove(t *testing.T) {
	run(t, func(c cluster) {
		c.want(c.at("a").Reservation("build").Acquire(c.soon(), time.Hour), nil)
		step := c.visit(reservation.ToStep)
		arrives := time.Now().Add(200 * time.Millisecond)
		_, err := step.Ticket(c.soon(), locker.Program{
			Renewed: func() {},
			Present: func() <-chan struct{} { return nil },
			Seen:    func() bool { return time.Now().Before(arrives) },
		})
		c.want(err, nil)
		err = env.Open(c.Peer("a")).ReserveInStep(c.soon(), "x", step.Token(), change(reservation.Close))
		c.want(err, context.DeadlineExceeded)
	})
}

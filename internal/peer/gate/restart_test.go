package gate_test

import (
	"context"
	"testing"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/internal/sys/env"
	"github.com/conchlock/conch/view"
)

// restartVoters ends all voters with Stop or Crash, and starts them after some time.
func (c cluster) restartVoters(end func(string), down time.Duration) {
	voters := []string{"a", "b", "c"}
	for _, name := range voters {
		end(name)
	}
	pass(down)
	for _, name := range voters {
		c.Restart(name)
	}
}

// freeAt checks that the lock stays taken until a certain time, and not much longer.
func (c cluster) freeAt(end time.Time) {
	c.t.Helper()
	rival := c.rival(c.at("b"))
	c.waits(rival, time.Until(end))
	c.enters(rival, ttl)
}

func TestRollingRestartsProlongNothing(t *testing.T) {
	t.Parallel()
	const length = 2 * time.Minute
	for name, take := range map[string]func(c cluster){
		"long lease": func(c cluster) { c.lock(c.at("d"), conch.WithLease(length)) },
		"step": func(c cluster) {
			c.want(c.at("d").Reservation("build").Acquire(c.soon(), length), nil)
			c.lock(c.at("d"), conch.WithOwner("build"))
		},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, func(c cluster) {
				take(c)
				end := time.Now().Add(length)
				c.Crash("d")
				for _, name := range []string{"a", "b", "c", "a", "b", "c"} {
					pass(3 * ttl)
					c.Stop(name)
					env.Open(c.Cluster).Reboot(name)
					c.Restart(name)
				}
				c.freeAt(end)
			})
		})
	}
}

func TestDowntimeDoesNotCount(t *testing.T) {
	run(t, func(c cluster) {
		c.want(c.at("d").Reservation("build").Acquire(c.soon(), time.Minute), nil)
		pass(30 * time.Second)
		c.restartVoters(c.Stop, 20*time.Second)
		c.freeAt(time.Now().Add(29 * time.Second))
	})
}

// After the crash, the voters find the time that they have saved before the renewal.
func TestSavedTimeEndsNoRenewal(t *testing.T) {
	run(t, func(c cluster) {
		r := c.at("d").Reservation("build")
		c.want(r.Acquire(c.soon(), time.Minute), nil)
		pass(40 * time.Second)
		c.restartVoters(c.Stop, 0)
		c.want(r.Renew(c.soon(), time.Minute), nil)
		end := time.Now().Add(time.Minute)
		c.restartVoters(c.Crash, 0)
		c.freeAt(end)
	})
}

// startJob begins a run that goes on until its hold ends.
func (c cluster) startJob(m *conch.Mutex, kind conch.Option) {
	begun := make(chan struct{})
	go func() {
		_ = m.Do(c.t.Context(), func(ctx context.Context, _ conch.Token) error {
			close(begun)
			<-ctx.Done()
			return ctx.Err()
		}, conch.Once("k"), conch.WithAttempts(3), kind)
	}()
	<-begun
}

// jobIs checks the state of a job in the list, and the result of its only run in the history.
func (c cluster) jobIs(peer string, want view.JobState) {
	c.t.Helper()
	list, err := c.Client(peer).Jobs(c.soon(), "")
	c.want(err, nil)
	history, err := c.Peer(peer).History(c.soon(), "x")
	c.want(err, nil)
	j := &list.Jobs[0]
	if j.State != want || string(history.Runs[0].Result) != string(want) {
		c.t.Fatalf("the job is %s with the runs %+v, want %s", j.State, history.Runs, want)
	}
}

func TestRunWithoutRenewalsIsUnknown(t *testing.T) {
	run(t, func(c cluster) {
		c.startJob(c.at("d"), conch.WithLease(time.Hour))
		pass(time.Minute + time.Second)
		c.Cut("d")
		pass(20 * time.Second)
		c.jobIs("b", view.JobRunning)
		pass(5 * time.Second)
		c.jobIs("b", view.JobUnknown)
		for _, end := range []func(string){c.Stop, c.Crash} {
			c.restartVoters(end, 0)
			pass(2 * ttl)
			c.jobIs("b", view.JobUnknown)
		}
		c.Heal("d")
		pass(4 * ttl)
		c.jobIs("b", view.JobRunning)
	})
}

func TestStepRunsWithoutRenewals(t *testing.T) {
	run(t, func(c cluster) {
		c.want(c.at("d").Reservation("build").Acquire(c.soon(), time.Hour), nil)
		c.startJob(c.at("d"), conch.WithOwner("build"))
		pass(time.Minute)
		c.jobIs("b", view.JobRunning)
	})
}

func TestWrongClockHidesNoRenewal(t *testing.T) {
	run(t, func(c cluster) {
		env.Open(c.Cluster).SkewClock("d", -50*time.Second)
		c.startJob(c.at("d"), conch.WithLease(time.Hour))
		pass(time.Minute + time.Second)
		c.jobIs("d", view.JobRunning)
		v, err := c.Client("d").Look(c.soon(), "x")
		c.want(err, nil)
		list, err := c.Client("d").Jobs(c.soon(), "")
		c.want(err, nil)
		if !v.Lock("x").Holder.Reservation.RenewedRecently(v.At) || !list.Jobs[0].Reservation.RenewedRecently(list.At) {
			t.Error("a view shows no recent renewal")
		}
	})
}

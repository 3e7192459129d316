package gate_test

import (
	"errors"
	"log/slog"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/client"
	"github.com/conchlock/conch/internal/jobs/reservation"
	"github.com/conchlock/conch/internal/sys/env"
	"github.com/conchlock/conch/internal/testkit/holdkind"
)

// reservationLog collects the lines of a log that are about a reservation.
type reservationLog chan string

func (l reservationLog) Write(line []byte) (int, error) {
	if strings.Contains(string(line), "a reservation") {
		l <- string(line)
	}
	return len(line), nil
}

func (l reservationLog) want(t *testing.T, patterns ...string) {
	t.Helper()
	if pass(ttl); len(l) != len(patterns) {
		t.Fatalf("the logs have %d lines, want %q", len(l), patterns)
	}
	for _, pattern := range patterns {
		if line := <-l; !regexp.MustCompile(pattern).MatchString(line) || strings.Contains(line, "secret-") {
			t.Errorf("got %s, want %s", line, pattern)
		}
	}
}

func TestLogSaysHowAReservationEnded(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		log := make(reservationLog, 100)
		c := cluster{holdkind.Step.Cluster(t, 4, func(cfg *conch.Config) {
			cfg.Logger = slog.New(slog.NewTextHandler(log, &slog.HandlerOptions{Level: slog.LevelWarn}))
		}), t}
		log.want(t, `was released" lock=first .* by=".*process`)
		owner := conch.NewOwner()
		reserve := func(length time.Duration) {
			c.want(c.at("a").Reservation(owner, conch.WithLabel("freeze")).Acquire(c.soon(), length), nil)
		}
		ann := c.Client("b", func(cfg *client.Config) { cfg.Label = "ann" }).Mutex("x")

		reserve(time.Hour)
		c.releases(ann.Reservation(owner), true)
		c.releases(ann.Reservation(owner), false)
		log.want(t, `was released" lock=x .* holder=freeze by=ann`)

		reserve(time.Hour)
		step := c.lock(c.at("d"), conch.WithOwner(owner))
		c.releases(c.at("b").Reservation(owner), true)
		c.want(step.Unlock(), nil)
		log.want(t, `released during a step.* by=".*process`)

		reserve(time.Second)
		log.want(t, `has expired" lock=x .* holder=freeze length=1s`)

		c.want(c.lock(ann, conch.WithLease(time.Hour)).Unlock(), nil)
		log.want(t)

		reserve(time.Hour)
		for _, now := range []bool{false, true} {
			_, err := c.Peer("b").ForceUnlock(c.soon(), "x", conch.Force{Now: now}, operator)
			c.want(err, nil)
		}
		log.want(t, "a forced unlock has closed a reservation", "a forced unlock has removed a reservation")
	})
}

func TestForcedRunIsRecordedAsSuch(t *testing.T) {
	t.Parallel()
	holdkind.Virtual(t, func(t *testing.T, kind holdkind.Kind) {
		c := cluster{kind.Cluster(t, 4), t}
		for _, at := range []conch.Locks{c.Peer("a"), c.Client("d")} {
			c.startJob(kind.Mutex(t, at, "x"), conch.WithLabel("export"))
			_, err := c.Client("b").EndAnyHold(c.soon(), "x", operator)
			c.want(err, nil)
			pass(3 * ttl)
			kind.Release(t, at, "x")
			list, err := c.Peer("c").Jobs(c.soon(), "")
			c.want(err, nil)
			if f := list.Jobs[0].Failure; f == nil || !strings.Contains(f.Error, "the operator forced an unlock: the runner is gone") {
				t.Errorf("the failure is %+v", f)
			}
		}
		if !c.lock(c.at("c"), conch.Once("k"), conch.WithAttempts(3)).Unfinished() {
			t.Error("the next run does not learn that the work was cut short")
		}
	})
}

func TestExpiredRunRecordsWhatIsCertain(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		peer, want string
		crash      bool
		full       []string
	}{
		"a voter dies":       {peer: "c", crash: true, want: ", and peer c was unreachable when the lease expired"},
		"a spare dies":       {peer: "d", crash: true, want: ", and peer d was unreachable when the lease expired"},
		"the client dies":    {peer: "c"},
		"the disks are full": {peer: "d", full: []string{"a", "b", "c"}},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, func(c cluster) {
				const length = 30 * time.Second
				holder := c.Client(tc.peer)
				c.lock(holder.Mutex("x"), conch.WithLease(length), conch.Once("k"), conch.WithWarnings(func(string) {}))
				pass(reservation.RenewAfter(length))
				want := "last renewed " + reservation.RenewAfter(length).String() + " into the run" + tc.want
				pass(time.Second)
				if c.CutClient(holder); tc.crash {
					c.Crash(tc.peer)
				}
				c.setFull(true, tc.full...)
				pass(length + ttl)
				c.setFull(false, tc.full...)
				c.want(c.lock(c.at("a")).Unlock(), nil)
				list, err := c.Peer("a").Jobs(c.soon(), "")
				c.want(err, nil)
				if f := list.Jobs[0].Failure; f == nil || !strings.HasSuffix(f.Error, want) {
					t.Errorf("the failure is %+v, want %q", f, want)
				}
			})
		})
	}
}

func TestRepeatedRemovalIsLoggedOnce(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		log := make(reservationLog, 100)
		c := cluster{holdkind.Step.Cluster(t, 3, func(cfg *conch.Config) {
			cfg.Logger = slog.New(slog.NewTextHandler(log, &slog.HandlerOptions{Level: slog.LevelWarn}))
		}), t}
		log.want(t, "lock=first")
		c.want(c.at("a").Reservation("build").Acquire(c.soon(), time.Hour), nil)
		v := c.visit(reservation.ToVisit)
		pass(time.Second)
		const hop = 50 * time.Millisecond
		env.Open(c.Cluster).Delay(hop, hop)
		time.AfterFunc(2*hop-time.Millisecond, func() { c.setFull(true, "a", "b", "c") }) // between the two writes
		c.want(v.Reserve(c.soon(), change(reservation.Remove)), conch.ErrNotesFull)
		log.want(t, "is not confirmed")
		c.setFull(false, "a", "b", "c")
		pass(ttl)
		c.want(v.Release(), nil)

		v = c.visit(reservation.ToVisit)
		removed := make(chan error)
		for range 2 {
			go func() { removed <- v.Reserve(c.soon(), change(reservation.Remove)) }()
		}
		c.want(errors.Join(<-removed, <-removed), nil)
		log.want(t, "was released")
	})
}

func TestForceWaitsForAMajority(t *testing.T) {
	run(t, func(c cluster) {
		c.want(c.at("a").Reservation("build").Acquire(c.soon(), time.Hour), nil)
		c.Cut("a")
		pass(2 * ttl)
		time.AfterFunc(3*ttl, func() { c.Heal() })
		_, err := c.Peer("a").ForceUnlock(c.within(time.Minute), "x", conch.Force{Now: true}, operator)
		c.want(err, nil)
		c.lock(c.at("b"))
	})
}

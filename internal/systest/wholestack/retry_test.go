package wholestack

import (
	"context"
	"errors"
	"sync"
	"testing"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/internal/hold/option"
	"github.com/conchlock/conch/internal/jobs/memo"
	"github.com/conchlock/conch/internal/testkit/longtest"
)

// This file has a job with --attempts and --retry-after, which cron starts once in each period.
const (
	retryAttempts = 4
	retryAfter    = 15 * time.Second
	retryPauses   = (retryAttempts - 1) * retryAfter
)

// Besides an outage of its database, each period has one of these disturbances, or none.
const (
	oneCrash     = "crash of one machine"
	allCrash     = "crash of all machines"
	netOutage    = "network outage"
	diskOutage   = "disk outage"
	jobPause     = "pause of the job"
	plainClient  = "client that ignores the flag"
	shortWait    = "short wait"
	lateInPeriod = "start near the end of the period"
)

func disturbances() []string {
	return []string{oneCrash, allCrash, netOutage, diskOutage, jobPause, plainClient, shortWait, lateInPeriod}
}

func TestRetriesOutlastAnOutage(t *testing.T) {
	required := append(disturbances(), "period that a retry has saved", "start without attempts", "start that gives up", "paused start")
	playSeeds(t, seeds(longtest.Rounds(1, 4, 60)), func(t *testing.T, seed uint64) (*run, func()) {
		r := retryRun{newMakeupRun(t, seed, 1)}
		r.attempts = newAttempts(r.journal, retryAttempts)
		return r.run, func() { r.play(longtest.Pick(3, 16, 48)) }
	}, required)
}

type retryRun struct{ *makeupRun }

// retryPeriod is a period with its plan.
type retryPeriod struct {
	jobPeriod
	disturbance string
	outage      time.Duration // of the database, from before the first start
	options     []conch.Option

	tries  int
	failed time.Time // when the work last failed
}

// mustSucceed reports whether the pauses have to save the period.
func (p *retryPeriod) mustSucceed() bool { return p.disturbance == "" && p.outage < retryPauses }

func (r retryRun) play(periods int) {
	for _, name := range r.names {
		r.boot(name)
	}
	all := disturbances()
	for i := 0; i < periods && !r.failed(); i++ {
		p := &retryPeriod{outage: retryAfter/2 + upTo(r.rng, retryPauses+retryAfter)}
		p.begins = time.Now().Add(makeupLease * 2).Truncate(makeupPeriod).Add(makeupPeriod) // A dead run's lease is over by then.
		p.options = []conch.Option{conch.Every(makeupPeriod, 0), conch.WithStart(p.begins), conch.WithAttempts(retryAttempts), noWarnings()}
		if r.rng.IntN(2) == 0 {
			p.options = append(p.options, conch.WithLease(makeupLease))
		}
		if i%2 == 1 {
			p.disturbance = all[(i/2+int(r.seed))%len(all)]
		}
		r.playPeriod(p)
	}
}

func (r retryRun) playPeriod(p *retryPeriod) {
	if waitUntil(p.begins); p.disturbance == lateInPeriod {
		waitUntil(p.begins.Add(makeupPeriod - retryAfter*3/2))
	}
	r.logf("* the database is away for %v; disturbance: %q", p.outage, p.disturbance)
	r.locked(func() { r.databaseDown = true })
	var period sync.WaitGroup
	period.Go(func() {
		<-time.After(p.outage)
		r.locked(func() { r.databaseDown = false })
	})
	for i, name := range r.names[:1+r.rng.IntN(len(r.names))] {
		delay, takes := upTo(r.rng, time.Second), upTo(r.rng, makeupWork)
		period.Go(func() {
			<-time.After(delay)
			r.judgeStart(p, name, r.start(p, name, takes, p.disturbance == plainClient && i == 1))
		})
	}
	r.disturb(p)
	if period.Wait(); p.stored && p.tries > 1 {
		r.count("period that a retry has saved")
	}
}

func (r retryRun) disturb(p *retryPeriod) {
	<-time.After(pick(r.rng, []time.Duration{0, retryAfter / 2, retryAfter}) + upTo(r.rng, makeupWork))
	switch what, lasts := p.disturbance, time.Second+upTo(r.rng, retryPauses); what {
	case "":
	case oneCrash:
		r.suffer(what, lasts, r.names[:1], r.setCrashed)
	case allCrash:
		r.suffer(what, lasts, r.names, r.setCrashed)
	case netOutage:
		r.suffer(what, lasts, r.names, r.setIsolated)
	case diskOutage:
		r.suffer(what, lasts, r.names, r.world.SetFull)
	case jobPause:
		if _, err := r.cluster.Peer("a").PauseJob(context.Background(), "report", 0, retryPauses, request()); err != nil {
			r.failf("the job cannot be paused: %v", err)
		}
		fallthrough
	default:
		r.count(what)
	}
}

// start does what conch lock does, with the same decisions. A plain client, which lacks the flag, makes one try, at once.
func (r retryRun) start(p *retryPeriod, name string, takes time.Duration, plain bool) error {
	var up context.Context
	if r.locked(func() { up = r.machines[name].up }); up.Err() != nil {
		return up.Err()
	}
	c := r.cluster.Client(name)
	defer c.Close()
	defer context.AfterFunc(up, func() { r.cluster.CutClient(c) })()
	retry, job := &memo.Retry{After: retryAfter}, c.Mutex("report").With(p.options...)
	if p.disturbance == shortWait {
		retry.Deadline = time.Now().Add(retryAfter * 3 / 2)
	}
	if !plain {
		job = job.With(option.WithRetry(retry))
	}
	for {
		before := r.holds.highest("report")
		inner, err := job.Lock(up)
		if early, ok := errors.AsType[*memo.TooEarly](err); ok && pause(up, early.Wait) {
			continue
		} else if err != nil {
			return err
		}
		h := &hold{Hold: inner, who: name}
		r.holds.enter(h, before)
		r.judgeTry(p, h, takes, plain)
		err = r.runJob(up, &p.jobPeriod, h, time.Now(), takes, false)
		r.locked(func() { p.stored = p.stored || err == nil })
		if r.holds.unlock(h, false); plain || !errors.Is(err, errTest) {
			return err
		}
		retry.Failed()
	}
}

// judgeTry checks that a try may begin now.
func (r retryRun) judgeTry(p *retryPeriod, h *hold, takes time.Duration, plain bool) {
	r.attempts.begin(h.who, h.Key())
	r.state.Lock()
	defer r.state.Unlock()
	recordsAll := r.changed.Before(p.begins) // A run without a result counts from its beginning.
	const rounding = 2 * time.Millisecond
	if passed := time.Since(p.failed); recordsAll && !plain && passed < retryAfter-rounding {
		r.failf("%s tries again after only %v", h.who, passed)
	}
	p.tries++
	p.failed = time.Now().Add(takes) // After a success, there is no further try.
}

// judgeStart checks how a start has ended.
func (r retryRun) judgeStart(p *retryPeriod, name string, err error) {
	r.logf("the start on %s ends: %v", name, err)
	r.state.Lock()
	defer r.state.Unlock()
	switch {
	case errors.Is(err, conch.ErrDone) && p.succeeded.IsZero():
		r.failf("%s skips a period that has no success", name)
	case err == nil, errors.Is(err, conch.ErrDone):
		p.stored = true
	case p.mustSucceed():
		r.failf("an outage of %v has cost the start on %s: %v", p.outage, name, err)
	case errors.Is(err, conch.ErrNoAttempts):
		r.count("start without attempts")
	case errors.Is(err, conch.ErrPaused):
		r.count("paused start")
	case errors.Is(err, memo.ErrNoRetry):
		r.count("start that gives up")
	}
}

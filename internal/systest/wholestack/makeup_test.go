package wholestack

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/internal/jobs/reservation"
	"github.com/conchlock/conch/internal/sys/env"
	"github.com/conchlock/conch/internal/testkit/holdkind"
	"github.com/conchlock/conch/internal/testkit/longtest"
)

// This file has the manual's job that must not miss a day, with shorter times. As in the manual, a start
// waits for longer than the lease of a dead run, and gives up before the next start.
const (
	makeupLease  = 20 * time.Second
	makeupWait   = 42 * time.Second
	makeupWork   = 2 * time.Second  // at most
	makeupTick   = 45 * time.Second // between two starts
	makeupTicks  = 4                // in a period
	makeupPeriod = makeupTicks * makeupTick
)

func TestMissedRunsAreMadeUp(t *testing.T) {
	playMakeup(t, makeupTicks, longtest.Rounds(1, 3, 10), "period that a later start has saved")
}

// The same faults must cost periods if cron starts the job only once. Otherwise they would prove nothing.
func TestSingleStartsLoseRuns(t *testing.T) {
	longtest.Skip(t)
	playMakeup(t, 1, longtest.Rounds(1, 3, 10), "period without a success")
}

func playMakeup(t *testing.T, starts, runs int, outcome string) {
	required := []string{outcome, "crash of all machines", "crash of one machine", "network outage", "disk outage", "database outage", "fault of over 45 s", "failed run"}
	if longtest.Deep() {
		required = append(required, "killed run", "success that was not stored")
	}
	playSeeds(t, seeds(runs), func(t *testing.T, seed uint64) (*run, func()) {
		m := newMakeupRun(t, seed, starts)
		return m.run, func() { m.play(longtest.Pick(3, 12, 100)) }
	}, required)
}

// makeupRun is a run in which each machine's cron starts one job.
type makeupRun struct {
	*run
	starts int // in each period

	state        sync.Mutex // It also protects each jobPeriod.
	machines     map[string]uptime
	faulty       []string // machines
	databaseDown bool
	changed      time.Time // when a fault last began or ended
}

func newMakeupRun(t *testing.T, seed uint64, starts int) *makeupRun {
	r := &run{journal: newJournal(), seed: seed, rng: rand.New(rand.NewPCG(seed, 1)), names: []string{"a", "b", "c"}, tracer: newTracer()}
	r.holds, r.cluster = newHolds(r.journal), holdkind.Lease.Cluster(t, len(r.names))
	r.world = env.Open(r.cluster)
	r.world.Delay(time.Millisecond, 16*time.Millisecond)
	return &makeupRun{run: r, starts: starts, machines: make(map[string]uptime)}
}

// uptime is the time between a machine's boot and its crash.
type uptime struct {
	up    context.Context
	crash context.CancelFunc
}

// jobPeriod is what the judge knows about one period.
type jobPeriod struct {
	begins    time.Time
	succeeded time.Time // the start whose work has succeeded first
	stored    bool
}

func (m *makeupRun) locked(f func()) {
	m.state.Lock()
	defer m.state.Unlock()
	f()
}

func waitUntil(t time.Time) { <-time.After(time.Until(t)) }

func (m *makeupRun) play(periods int) {
	for _, name := range m.names {
		m.boot(name)
	}
	begins := time.Now().Truncate(makeupPeriod).Add(makeupPeriod)
	for i := 0; i < periods && !m.failed(); i++ {
		p := &jobPeriod{begins: begins.Add(time.Duration(i) * makeupPeriod)}
		var cron sync.WaitGroup
		rng := m.fork()
		for tick := range m.starts {
			for _, name := range m.names {
				at := p.begins.Add(time.Duration(tick)*makeupTick + upTo(rng, time.Second))
				takes, fails := upTo(rng, makeupWork), tick < makeupTicks-1 && rng.IntN(5) == 0
				cron.Go(func() {
					waitUntil(at)
					m.start(p, name, takes, fails)
				})
			}
		}
		m.disturb(p)
		cron.Wait()
		m.judge(p)
	}
}

// disturb aims faults at the first two starts of a period. They may last beyond the third, but spare the last.
func (m *makeupRun) disturb(p *jobPeriod) {
	for _, tick := range []time.Time{p.begins, p.begins.Add(makeupTick)} {
		at := tick.Add(upTo(m.rng, 2*makeupWork) - pick(m.rng, []time.Duration{0, 0, 0, makeupWork}))
		lasts := pick(m.rng, []time.Duration{time.Second, 46 * time.Second, 46 * time.Second, 66 * time.Second}) + upTo(m.rng, 16*time.Second)
		kind, one := m.rng.IntN(10), pick(m.rng, m.names)
		if time.Now().After(at) {
			continue
		}
		switch waitUntil(at); kind {
		case 0, 1:
			m.suffer("crash of all machines", lasts, m.names, m.setCrashed)
		case 2:
			m.suffer("crash of one machine", lasts, []string{one}, m.setCrashed)
		case 3:
			m.suffer("network outage", lasts, m.names, m.setIsolated)
		case 4:
			m.suffer("disk outage", lasts, m.names, m.world.SetFull)
		case 5:
			m.suffer("database outage", lasts, m.names, func(_ string, down bool) { m.locked(func() { m.databaseDown = down }) })
		}
	}
}

// suffer gives some machines a fault for some time.
func (m *makeupRun) suffer(what string, lasts time.Duration, names []string, set func(name string, broken bool)) {
	if m.count(what); lasts > reservation.ShortOutage {
		m.count("fault of over 45 s")
	}
	m.logf("* %s at %v for %v", what, names, lasts)
	m.locked(func() { m.faulty, m.changed = names, time.Now() })
	for _, name := range names {
		set(name, true)
	}
	<-time.After(lasts)
	for _, name := range names {
		set(name, false)
	}
	m.locked(func() { m.faulty, m.changed = nil, time.Now() })
}

func (m *makeupRun) boot(name string) {
	up, crash := context.WithCancel(context.Background())
	m.locked(func() { m.machines[name] = uptime{up, crash} })
}

func (m *makeupRun) setCrashed(name string, crashed bool) {
	if crashed {
		m.cluster.Crash(name)
		m.locked(func() { m.machines[name].crash() })
		return
	}
	m.world.Reboot(name)
	m.cluster.Restart(name)
	m.boot(name)
}

func (m *makeupRun) setIsolated(name string, isolated bool) {
	if isolated {
		m.cluster.Cut(name)
	} else {
		m.cluster.Heal(name)
	}
}

// start is one start by cron. Unless the job, the machine or the cluster fails meanwhile, the period must be done afterwards.
func (m *makeupRun) start(p *jobPeriod, name string, takes time.Duration, fails bool) {
	var up context.Context
	if m.locked(func() { up = m.machines[name].up }); up.Err() != nil {
		return
	}
	c := m.cluster.Client(name)
	defer c.Close()
	defer context.AfterFunc(up, func() { m.cluster.CutClient(c) })()
	waiting, cancel := context.WithTimeout(up, makeupWait)
	defer cancel()
	m.count("start")
	began, before := time.Now(), m.holds.highest("report")
	inner, err := c.Mutex("report").Lock(waiting, conch.Every(makeupPeriod, 0), conch.WithLease(makeupLease), untilDone(), noWarnings())
	if err == nil {
		h := &hold{Hold: inner, who: name}
		m.holds.enter(h, before)
		defer m.holds.unlock(h, false)
		err = m.runJob(up, p, h, began, takes, fails)
	}
	m.logf("the start on %s ends: %v", name, err)
	m.locked(func() {
		switch disturbed := slices.Contains(m.faulty, name) || !m.changed.Before(began); {
		case errors.Is(err, conch.ErrDone) && p.succeeded.IsZero():
			m.failf("%s skips a period that has no success", name)
		case err == nil, errors.Is(err, conch.ErrDone):
			p.stored = true
		case !disturbed && !errors.Is(err, errTest):
			m.failf("the start on %s fails without a fault: %v", name, err)
		}
	})
}

// runJob does the work of a start, and records its result.
func (m *makeupRun) runJob(up context.Context, p *jobPeriod, h *hold, began time.Time, takes time.Duration, fails bool) error {
	m.locked(func() {
		if p.stored {
			m.failf("%s repeats a success that was stored", h.who)
		}
	})
	succeeded := false
	err := h.Run(up, func(ctx context.Context) error {
		if !pause(ctx, takes) {
			m.count("killed run")
			return context.Cause(ctx)
		}
		m.state.Lock()
		defer m.state.Unlock()
		if fails || m.databaseDown {
			m.count("failed run")
			return errTest
		}
		if succeeded = true; p.succeeded.IsZero() {
			p.succeeded = began
		} else {
			m.count("repeated success")
		}
		return nil
	})
	if succeeded && err != nil {
		m.count("success that was not stored")
	}
	return err
}

// judge counts a period whose starts have ended.
func (m *makeupRun) judge(p *jobPeriod) {
	switch m.count("period"); {
	case !p.stored && m.starts == makeupTicks:
		m.failf("the period of %v is not done, although nothing has disturbed its last start", p.begins)
	case p.succeeded.IsZero():
		m.count("period without a success")
	case p.succeeded.Sub(p.begins) >= makeupTick:
		m.count("period that a later start has saved")
	}
}

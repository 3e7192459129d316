package cron

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/internal/sys/backoff"
	"github.com/conchlock/conch/internal/sys/env"
	"github.com/conchlock/conch/internal/testkit/longtest"
)

// recoveryTime is how long after a fault has begun or ended the judge expects no run.
const recoveryTime = 15 * time.Second

// TestFaults plays 1,000 scheduled times at the deep level. With -v, it prints what has become of them.
func TestFaults(t *testing.T) {
	var mu sync.Mutex
	counts := make(map[string]int)
	count := func(what string) {
		mu.Lock()
		defer mu.Unlock()
		counts[what]++
	}
	t.Cleanup(func() {
		for _, what := range slices.Sorted(maps.Keys(counts)) {
			t.Logf("%6d %s", counts[what], what)
		}
		if counts["time: "+hasRun]*2 < counts["times"] {
			t.Error("most times were excused, so the test shows little")
		}
	})
	seeds := []uint64{37, 84, 94} // These have failed before.
	n := longtest.Rounds[uint64](1, 4, 10)
	for seed := range n {
		if !slices.Contains(seeds, seed) {
			seeds = append(seeds, seed)
		}
	}
	for _, seed := range seeds[:n] {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			onSite(t, func(s *site) {
				p := &play{site: s, rng: rand.New(rand.NewPCG(seed, 1)), count: count, due: make(map[slot]string), skewOrPause: make(chan struct{}, 1)}
				p.run(longtest.Pick(25, 100, 100))
			})
		})
	}
}

// A play is a site under random faults.
type play struct {
	*site
	rng   *rand.Rand
	count func(string)

	// The peers of a site have the true time, so one that seems to be wrong would misdate a pause.
	skewOrPause chan struct{}

	// The mutex of the site protects these fields.
	due     map[slot]string // with the excuse that applies if no active runner gets to see the time
	faulty  []string
	changed time.Time // when a fault last began or ended
}

// crontabOf returns one of eight versions of a file. They rename, move and remove lines.
func crontabOf(version int) []string {
	rename, move, remove := version&1, version>>1&1, version>>2
	return []string{
		"# conch-defaults: --lease 1m",
		fmt.Sprintf("* * * * * sync 2s v%d", rename),
		fmt.Sprintf("*/2 * * * * export 130s v%d", rename),
		"# conch: mail --attempts 3 --retry-after 10s", "*/3 * * * * mail 4s fail",
		"# conch: report --attempts 2", fmt.Sprintf("%d-59/4 * * * * report 40s", move),
		"# conch: purge --catch-up 1m", []string{"", "#"}[remove] + "*/3 * * * * purge 1s",
		"# conch: poll", "* * * * * poll 10s",
		"# conch: --overlap", "* * * * * dispatch 90s",
	}
}

func (p *play) run(times int) {
	p.write("a b c", crontabOf(0)...)
	p.start("a b c")
	watching, stopWatching := context.WithCancel(context.Background())
	defer stopWatching()
	playing, stopPlaying := context.WithCancel(watching)
	defer stopPlaying()
	p.work.Go(func() { p.watch(watching, times, stopPlaying) })
	var operators sync.WaitGroup
	for _, act := range []func(*rand.Rand){p.deploy, p.pause, p.stepClock} {
		rng := rand.New(rand.NewPCG(p.rng.Uint64(), 2))
		operators.Go(func() {
			for backoff.Sleep(playing, moment(rng, 7)) {
				act(rng)
			}
		})
	}
	for backoff.Sleep(playing, moment(p.rng, 3)) {
		p.fault()
	}
	operators.Wait()
	<-time.After(2 * time.Minute)
	p.locked(func() {
		for s, unseen := range p.due {
			p.count("times")
			p.count("time: " + p.judge.outcome(s, unseen))
		}
	})
}

// moment returns the time until a moment in the next minutes. It is often just when runs begin.
func moment(rng *rand.Rand, minutes int) time.Duration {
	minute := time.Now().Truncate(time.Minute).Add(time.Duration(1+rng.IntN(minutes)) * time.Minute)
	offsets := []time.Duration{upTo(rng, 200*time.Millisecond), -upTo(rng, 4*time.Second), upTo(rng, time.Minute)}
	return time.Until(minute.Add(offsets[rng.IntN(len(offsets))]))
}

func upTo(rng *rand.Rand, d time.Duration) time.Duration { return time.Duration(rng.Int64N(int64(d))) }

// watch lets the judge look each second, and collects the scheduled times until there are enough.
func (p *play) watch(ctx context.Context, times int, enough func()) {
	for idle := 0; backoff.Sleep(ctx, time.Second); {
		p.locked(func() {
			g, calm := p.judge, len(p.faulty) < 2 && time.Since(p.changed) > recoveryTime
			works := g.active != nil && !slices.Contains(p.faulty, g.active.name)
			if g.tick(calm && works); works || !calm {
				idle = 0
			} else if idle++; idle == 20 {
				p.t.Errorf("no runner is active at %v, although a majority works", time.Now())
			}
			unseen := nobodyLeads
			if works && g.active.ahead != 0 {
				unseen = clockJumped
			} else if works && calm {
				unseen = lineIsNew
			}
			for _, j := range g.file.Jobs {
				if s := slotOf(j, time.Now()); j.HasRecord() && time.Since(s.at) < time.Second && len(p.due) < times {
					p.due[s] = unseen
				}
			}
			if len(p.due) == times {
				enough()
			}
		})
	}
}

func (p *play) note(what string, details ...any) {
	p.count("fault: " + what)
	p.logf("* %s %v", what, details)
}

// target mostly returns the active machine.
func (p *play) target(rng *rand.Rand) string {
	name, active := names()[rng.IntN(3)], rng.IntN(3) > 0
	p.locked(func() {
		if active && p.judge.active != nil {
			name = p.judge.active.name
		}
	})
	return name
}

func (p *play) fault() {
	some := []string{p.target(p.rng)}
	if p.rng.IntN(4) == 0 {
		some = names()
	}
	switch p.rng.IntN(9) {
	case 0, 1:
		p.suffer("crash", some, p.setCrashed)
	case 2, 3:
		p.suffer("cut", some, p.setCut)
	case 4, 5:
		p.suffer("frozen runner", some, p.setFrozen)
	case 6, 7:
		p.suffer("stopped runner", some, p.setStopped)
	default:
		p.suffer("full disks", names(), env.Open(p.cluster).SetFull)
	}
}

func (p *play) suffer(what string, machines []string, set func(name string, broken bool)) {
	p.note(what, machines)
	p.locked(func() { p.faulty, p.changed = machines, time.Now() })
	for _, name := range machines {
		set(name, true)
	}
	<-time.After(upTo(p.rng, []time.Duration{5 * time.Second, time.Minute, 2 * time.Minute}[p.rng.IntN(3)]))
	p.locked(func() { p.changed = time.Now() })
	for _, name := range machines {
		set(name, false)
	}
	p.logf("* the fault has ended")
	p.locked(func() { p.faulty = nil })
}

func (s *site) setCut(name string, cut bool) {
	if cut {
		s.cluster.Cut(name)
	} else {
		s.cluster.Heal(name)
	}
}

func (s *site) setStopped(name string, stopped bool) {
	if stopped {
		s.stop(name)
	} else {
		s.start(name)
	}
}

// setFrozen silences a runner's client, and stops each of its goroutines just after it has read the clock.
func (s *site) setFrozen(name string, frozen bool) {
	m := s.machines[name]
	if frozen {
		s.cluster.CutClient(m.client)
		s.locked(func() { m.thawed = make(chan struct{}) })
		return
	}
	s.cluster.HealClient(m.client)
	close(m.thawed)
	s.locked(func() { m.thawed = nil })
}

// deploy rolls a version out machine by machine, and often rolls it back.
func (p *play) deploy(rng *rand.Rand) {
	version := rng.IntN(8)
	roll := func(what string, version int) {
		p.note(what, version)
		for _, i := range rng.Perm(3) {
			p.write(names()[i], crontabOf(version)...)
			<-time.After(upTo(rng, 40*time.Second))
		}
	}
	if roll("rolling edit", version); rng.IntN(2) == 0 {
		roll("rollback", 0)
	}
}

func (p *play) pause(rng *rand.Rand) {
	job, length := []string{"shop/mail", "shop/report", "shop/poll"}[rng.IntN(3)], time.Second+upTo(rng, 90*time.Second)
	p.skewOrPause <- struct{}{}
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Second)
	defer cancel()
	p.locked(func() { p.judge.paused[job] = time.Now().Add(length + 2*time.Second) })
	// After an error, the pause may still be stored.
	if _, err := p.cluster.Peer("a").StorePause(ctx, job, conch.Pausing{Length: length}, conch.Request{By: "operator"}); err == nil {
		p.note("pause", job, length)
	}
	<-p.skewOrPause
	<-time.After(length)
}

// stepClock makes one clock wrong for a while. The voters see half of these steps.
func (p *play) stepClock(rng *rand.Rand) {
	steps := []time.Duration{3 * time.Second, 20 * time.Second, 50 * time.Second, 3 * time.Minute, 20 * time.Minute, 3 * time.Hour}
	ahead := steps[rng.IntN(len(steps))] * time.Duration(1-2*rng.IntN(2))
	what, set, visible := "clock step that the voters cannot see", p.setClock, rng.IntN(2) == 0
	if visible {
		what, set = "clock step that the voters see", p.setVisibleClock
		p.skewOrPause <- struct{}{}
		defer func() { <-p.skewOrPause }()
	}

	m := p.machines[p.target(rng)]
	p.note(what, m.name, ahead)
	p.locked(func() {
		allWork := len(p.faulty) == 0 && time.Since(p.changed) > recoveryTime
		if visible && ahead.Abs() > 5*time.Minute && allWork && p.judge.active == m {
			p.judge.followClock()
			p.judge.yielding = 4
			p.count("fault: clock step that must make the active runner give way")
		}
	})
	set(m, ahead)
	<-time.After(5*time.Second + upTo(rng, 90*time.Second))
	p.logf("* the clock is right again")
	set(m, 0)
}

func (s *site) setClock(m *machine, ahead time.Duration) {
	s.locked(func() {
		if s.judge.active == m {
			s.judge.followClock()
		}
		m.ahead = ahead
	})
}

package wholestack

import (
	"context"
	"time"

	"github.com/conchlock/conch"
)

// schedule is a job that several machines start at the same times, each by its own clock.
type schedule struct {
	lock   string
	every  time.Duration
	early  time.Duration // A start may be that early.
	option conch.Option
}

func schedules() []schedule {
	return []schedule{
		{"cron", time.Minute, 5 * time.Second, conch.Schedule("* * * * *", "Europe/Berlin")},
		{"periodic", 20 * time.Second, 0, conch.Every(20*time.Second, 0)},
	}
}

// skews returns by how much the wall clock of a machine may be ahead. Peers correct more than a minute.
func skews() []time.Duration {
	return []time.Duration{0, 0, 2 * time.Second, -2 * time.Second, 45 * time.Second, -90 * time.Second, time.Hour}
}

// schedulers skews the clocks of some machines, and returns a scheduler for each of them. Its job
// runs in the machine's peer, or in a client that knows only that peer.
func (r *run) schedulers() (list []*program) {
	s := pick(r.rng, schedules())
	for _, peer := range shuffled(r.rng, r.names)[:3] {
		ahead := pick(r.rng, skews())
		r.logf("the clock of %s is %v ahead", peer, ahead)
		r.world.SkewClock(peer, ahead)
		start := func(p *program, ctx context.Context) { p.startOnTime(ctx, s, ahead) }
		if len(list) == 0 {
			list = append(list, r.atClient(s.lock, r.addClient(peer), start, time.Second))
		} else {
			list = append(list, r.inPeer(s.lock, peer, start, time.Second))
		}
	}
	return list
}

// startOnTime waits for the next scheduled time by a clock that is ahead, and starts the job at about
// that time, and up to twice more in the same period.
// The judge knows the run by that time, whichever key Conch gives it.
func (p *program) startOnTime(ctx context.Context, s schedule, ahead time.Duration) {
	clock := func() time.Time { return time.Now().Add(ahead) }
	due := clock().Truncate(s.every).Add(s.every)
	late := upTo(p.rng, s.every/2)
	if s.early > 0 && p.rng.IntN(3) == 0 {
		late = -upTo(p.rng, s.early)
	}
	if !pause(ctx, due.Sub(clock())+late) {
		return
	}
	if ahead != 0 {
		p.count("start by a wrong clock")
	}
	for range 1 + p.rng.IntN(3) {
		p.runOnce(ctx, register{s.lock, due.UTC().Format(time.DateTime)}, s.option, conch.WithStart(clock()))
		if !pause(ctx, upTo(p.rng, s.every/4)) || clock().Sub(due) >= s.every-s.early {
			return
		}
	}
}

package wholestack

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/conchlock/conch"
)

// This file has a job with limited attempts, which operators pause and run again. Nobody forgets its
// runs, since that would reset the count.

const (
	limitedJob = "mail"
	keyLasts   = 12 * time.Second // Then the job's starts use the next key.
	paused     = "paused"         // the value of pauseRegister during a pause
)

func pauseRegister() register { return register{limitedJob, "pause"} }

// attempts judges how many runs of the job begin for each key.
type attempts struct {
	*journal
	limit int

	mu    sync.Mutex
	begun map[string]int // by key, without reruns
}

func newAttempts(j *journal, limit int) *attempts {
	return &attempts{journal: j, limit: limit, begun: make(map[string]int)}
}

func (a *attempts) begin(who, key string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.begun[key]++; a.begun[key] > a.limit {
		a.failf("%s begins attempt %d of %s, although the limit is %d", who, a.begun[key], key, a.limit)
	}
}

// currentKey returns the key that starts use now.
func (r *run) currentKey() string { return key(int(time.Since(r.began) / keyLasts)) }

// attempt starts the job for the current key.
func (p *program) attempt(ctx context.Context) {
	ctx, cancel := p.timeout(ctx)
	defer cancel()
	r, began := register{limitedJob, p.currentKey()}, p.records.now()
	h, err := p.acquire(ctx, r.lock, false, p.rng.IntN(5) == 0, conch.Once(r.key), conch.WithAttempts(p.attempts.limit), noWarnings())
	switch {
	case errors.Is(err, conch.ErrPaused):
		p.count("paused start")
		p.records.readInHold(p.name, pauseRegister(), paused, began)
		return
	case errors.Is(err, conch.ErrDone):
		p.records.readInHold(p.name, r, done, began)
	case errors.Is(err, conch.ErrNoAttempts):
		p.count("start without attempts")
		p.records.readInHold(p.name, r, "", began)
	case err != nil:
		return
	}
	p.records.readInHold(p.name, pauseRegister(), "", began)
	if err == nil {
		p.count("limited attempt")
		p.attempts.begin(p.name, r.key)
		p.records.readInHold(p.name, r, "", began)
		p.conclude(ctx, h, r, p.rng.IntN(4) == 0)
	}
}

// control does one of the things that an operator can do about a job.
func (p *program) control(ctx context.Context) {
	ctx, cancel := p.timeout(ctx)
	defer cancel()
	switch what := p.rng.IntN(7); {
	case what < 2:
		p.setPause(ctx, paused)
	case what < 5:
		p.setPause(ctx, "")
	default:
		p.rerun(ctx)
	}
}

// setPause pauses or resumes the job, within a hold or by asking a peer to take the lock.
func (p *program) setPause(ctx context.Context, value string) {
	token, ordered := conch.Token(0), byPeer
	if p.rng.IntN(2) == 0 {
		h, err := p.acquire(ctx, limitedJob, false, false)
		if err != nil {
			return
		}
		defer p.holds.unlock(h, p.mustLast)
		token, ordered = h.Token(), inHold
	}
	p.records.write(p.name, pauseRegister(), value, ordered, func() (err error) {
		if value == paused { // A pause with an end outlasts the run, by every clock.
			_, err = p.api().PauseJob(ctx, limitedJob, token, pick(p.rng, []time.Duration{0, 24 * time.Hour}), request())
		} else {
			_, err = p.api().ResumeJob(ctx, limitedJob, token, request())
		}
		return err
	})
}

// rerun runs the job again. Neither a pause nor the limit may prevent that, and only a forced rerun
// may repeat a success.
func (p *program) rerun(ctx context.Context) {
	option, forced, began := conch.Rerun(), p.rng.IntN(3) == 0, p.records.now()
	if forced {
		option = conch.ForceRerun()
	}
	h, err := p.acquire(ctx, limitedJob, false, false, option, noWarnings())
	if errors.Is(err, conch.ErrPaused) || errors.Is(err, conch.ErrNoAttempts) || forced && errors.Is(err, conch.ErrDone) {
		p.failf("%s is refused a rerun, forced %v: %v", p.name, forced, err)
	}
	if err != nil {
		return
	}
	p.count("rerun")
	r := register{limitedJob, h.Key()}
	if p.logf("%s runs %v again, forced %v", p.name, r, forced); !forced {
		p.records.readInHold(p.name, r, "", began)
	}
	p.conclude(ctx, h, r, p.rng.IntN(3) == 0)
}

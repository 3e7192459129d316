package join

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/conchlock/conch/algo/membership"
	"github.com/conchlock/conch/internal/sys/backoff"
	"github.com/conchlock/conch/internal/trace"
)

// slowAdmission is how long a request to join may take before the user hears why.
const slowAdmission = 10 * time.Second

// gatheringTime is how long a host of a founding file waits for the others before it warns.
const gatheringTime = time.Minute

// isUsualWait reports whether a correct first start can wait this long: the hosts of a founding file
// never start at the same moment.
func (j *joiner) isUsualWait(waited time.Duration) bool {
	canFound := j.invitation.Founds() && j.outdated() == "" && j.former.State != Joined && !j.keys.belongedTo(&j.invitation)
	return canFound && waited < gatheringTime
}

// logWait says why the machine has not joined yet.
func (j *joiner) logWait(ctx context.Context, reason string, usual bool) {
	if usual {
		j.Logger.InfoContext(trace.Progress(ctx), "waiting for the other hosts of the founding file", "reason", reason)
		return
	}
	j.Logger.Warn("cannot join yet, and keeps trying", "invitation", j.invitation.ID(), "reason", reason)
}

// admissionTime returns how long the cluster that has sent the reply may take to admit a machine.
// Each version takes a TTL, and a few others may come first, such as votes for earlier machines.
func (r reply) admissionTime() time.Duration {
	return 5 * min(max(r.TTL, 0), time.Duration(membership.MaxTTL))
}

// patience is how long a context from WithPatience lasts.
type patience struct {
	began   time.Time
	timeout time.Duration // as the caller has given it
	total   atomic.Int64  // from began to the end; it only grows
}

type patienceKey struct{}

// WithPatience is context.WithTimeout for joining a cluster whose TTL is not known yet. If a member
// answers, and its cluster may need more time to admit a machine, the context lasts that long. It
// does not end while the members say that they are copying their records.
func WithPatience(parent context.Context, timeout time.Duration) (context.Context, context.CancelFunc) {
	p := &patience{began: time.Now(), timeout: timeout}
	p.extend(timeout)
	ctx, cancel := context.WithCancelCause(context.WithValue(parent, patienceKey{}, p))
	done := make(chan struct{})
	go func() {
		defer close(done)
		for p.left() > 0 && ctx.Err() == nil {
			backoff.Sleep(ctx, p.left())
		}
		cancel(fmt.Errorf("gave up after %s", time.Duration(p.total.Load())))
	}()
	return ctx, func() { cancel(nil); <-done }
}

func (p *patience) left() time.Duration { return time.Duration(p.total.Load()) - time.Since(p.began) }

// extend is called by one goroutine at a time.
func (p *patience) extend(total time.Duration) { p.total.Store(max(p.total.Load(), int64(total))) }

// renewPatience gives a context from WithPatience all its time again.
func renewPatience(ctx context.Context, g greeting) {
	if p, ok := ctx.Value(patienceKey{}).(*patience); ok {
		p.extend(time.Since(p.began).Round(time.Second) + max(p.timeout, g.admissionTime()))
	}
}

// allowFor prepares for a request to the member that has sent the greeting. It extends a context from
// WithPatience, and explains a long wait unless stop is called first.
func (j *joiner) allowFor(ctx context.Context, g greeting) (stop func() bool) {
	if p, ok := ctx.Value(patienceKey{}).(*patience); ok {
		p.extend(g.admissionTime())
	}
	return time.AfterFunc(slowAdmission, func() {
		if g.TTL > slowAdmission {
			j.Logger.Warn("waiting to be admitted: the cluster can change its members only once per TTL", "ttl", g.TTL)
		}
	}).Stop
}

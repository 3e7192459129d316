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
	canFound := j.invitation.Founds() && j.outdated() == "" && j.former.State != Joined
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

type patienceKey struct{}

// WithPatience is context.WithTimeout for joining a cluster whose TTL is not known yet. If a member
// answers, and its cluster may need more time to admit a machine, the context lasts that long.
func WithPatience(parent context.Context, timeout time.Duration) (context.Context, context.CancelFunc) {
	needed := new(atomic.Int64)
	ctx, cancel := context.WithCancelCause(context.WithValue(parent, patienceKey{}, needed))
	done := make(chan struct{})
	go func() {
		defer close(done)
		backoff.Sleep(ctx, timeout)
		total := max(timeout, time.Duration(needed.Load()))
		backoff.Sleep(ctx, total-timeout)
		cancel(fmt.Errorf("gave up after %s", total))
	}()
	return ctx, func() { cancel(nil); <-done }
}

// allowFor prepares for a request to the member that has sent the greeting. It extends a context from
// WithPatience, and explains a long wait unless stop is called first.
func (j *joiner) allowFor(ctx context.Context, g greeting) (stop func() bool) {
	if needed, ok := ctx.Value(patienceKey{}).(*atomic.Int64); ok {
		needed.Store(int64(g.admissionTime()))
	}
	return time.AfterFunc(slowAdmission, func() {
		if g.TTL > slowAdmission {
			j.Logger.Warn("waiting to be admitted: the cluster can change its members only once per TTL", "ttl", g.TTL)
		}
	}).Stop
}

package conch

import (
	"context"
	"errors"
	"os"
	"strconv"
	"strings"

	"github.com/conchlock/conch/internal/jobs/period"
	"github.com/conchlock/conch/internal/rpc/fault"
	"github.com/conchlock/conch/internal/sys/command"
	"github.com/conchlock/conch/view"
)

// errInsideJob is not ErrTaken, because a program that tries a job's lock takes that for a run on another
// machine. It would exit with 0, and the job around it would record a success.
var errInsideJob = fault.Errorf(ErrSelfDeadlock, "it is held by the job that has started this program: "+
	"the program takes the lock itself, so start the program directly, or give the job a lock with another name")

// outerJob is what the environment says about a job of conch lock that holds a lock.
type outerJob struct {
	token  string // empty if there is no such job
	inside bool   // The job ends only after this process has.
}

func outerJobOf(lock string) (j outerJob) {
	for line := range strings.Lines(os.Getenv(period.JobsEnv)) {
		if f := strings.SplitN(strings.TrimSuffix(line, "\n"), " ", 3); len(f) == 3 && f[2] == lock {
			pid, _ := strconv.Atoi(f[0])
			j = outerJob{f[1], pid > 0 && command.Inside(pid)}
		}
	}
	return j
}

// acquireOutsideJob acquires the lock, unless the job that has started this program holds it.
func (m *Mutex) acquireOutsideJob(ctx context.Context, s settings) (*Hold, error) {
	outer := outerJobOf(m.name)
	held, known := m.heldBy(ctx, outer, s.Try)
	if token, lock, _ := strings.Cut(os.Getenv(period.RerunEnv), " "); !held && lock == m.name { // Release 0.5 sets only this.
		held, _ = m.heldBy(ctx, outerJob{token: token}, s.Try || s.isJob())
	}
	if held {
		return nil, errInsideJob
	}
	h, err := m.request(ctx, s)
	if err != nil && outer.inside && !known && (errors.Is(err, ErrNotAcquired) || ctx.Err() != nil) {
		return nil, errInsideJob
	}
	return h, err
}

// heldBy reports whether a request must fail because a job holds the lock. A process that has left the
// job, such as its successor, may wait. Known is true if the peers have named a holder that answers.
func (m *Mutex) heldBy(ctx context.Context, j outerJob, try bool) (held, known bool) {
	peers, ok := m.from.(interface {
		Look(ctx context.Context, lock string) (view.View, error)
	})
	if ask := j.token != "" && (j.inside || try); !ask || !ok {
		return false, false
	}
	// The environment may be about a hold that has ended, or about another cluster.
	v, _ := peers.Look(ctx, m.name) // After an error, the view has no holder.
	h := v.Lock(m.name).Holder
	return h != nil && strconv.FormatUint(h.Token, 10) == j.token, h != nil && !h.Silent
}

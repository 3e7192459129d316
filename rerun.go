package conch

import (
	"context"
	"os"
	"strconv"
	"strings"

	"github.com/conchlock/conch/internal/fault"
	"github.com/conchlock/conch/internal/period"
	"github.com/conchlock/conch/view"
)

// checkNotRerun returns ErrSelfDeadlock if conch lock --rerun has started this program, and still
// holds the lock. A daemon keeps its environment for longer than that, so the peers are asked.
//
// The error is not ErrTaken, because a program that tries a job's lock takes that for a run on another
// machine. It would exit with 0, and the rerun would record a success.
func (m *Mutex) checkNotRerun(ctx context.Context) error {
	token, lock, _ := strings.Cut(os.Getenv(period.RerunEnv), " ")
	peers, ok := m.from.(interface {
		Look(ctx context.Context, lock string) (view.View, error)
	})
	if lock != m.name || !ok {
		return nil
	}
	v, _ := peers.Look(ctx, lock) // Without a view, the caller waits as any other does.
	if h := v.Lock(lock).Holder; h == nil || strconv.FormatUint(h.Token, 10) != token {
		return nil
	}
	return fault.Errorf(ErrSelfDeadlock, "it is held by conch lock --rerun, which has started this program: "+
		"the program takes the lock itself, so start the program directly")
}

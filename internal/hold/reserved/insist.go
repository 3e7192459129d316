package reserved

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/conchlock/conch/internal/rpc/fault"
)

// Insist repeats a write while the voters refuse to store it. The context of the write ends with the
// patience, which counts from the first refusal. The end of the lease would be no limit, because a
// full store still takes renewals.
func Insist(ctx context.Context, patience time.Duration, write func(context.Context) error) error {
	refusal := write(ctx)
	if patience == 0 || !errors.Is(refusal, fault.ErrNotesFull) {
		return refusal
	}
	patient, giveUp := context.WithCancelCause(ctx)
	defer giveUp(nil)
	defer time.AfterFunc(patience, func() { giveUp(refusal) }).Stop()
	for retry := newRetry(); retry.Wait(patient); {
		if err := write(patient); !errors.Is(err, fault.ErrNotesFull) {
			return err
		}
	}
	if ctx.Err() != nil {
		return fmt.Errorf("%w: %w", context.Cause(ctx), refusal)
	}
	return refusal
}

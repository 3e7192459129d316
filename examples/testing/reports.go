// Package reports is a small user of Conch. Its tests show how to use package conchtest.
package reports

import (
	"context"
	"time"

	"github.com/conchlock/conch"
)

// Write writes the report, which takes an hour, unless today's report is done. It stops
// if it loses the lock. The report is safe to repeat, so it gets three attempts.
func Write(ctx context.Context, locks conch.Locks) error {
	return locks.Mutex("report").Do(ctx, func(ctx context.Context, _ conch.Token) error {
		select {
		case <-time.After(time.Hour):
			return nil
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}, conch.Every(24*time.Hour, 0), conch.WithAttempts(3))
}

// Serve publishes addr as the address of the report server whenever this program leads.
// It returns when ctx ends.
func Serve(ctx context.Context, locks conch.Locks, addr string) error {
	return locks.Lead(ctx, "server", func(ctx context.Context, hold *conch.Hold) error {
		if err := hold.SetNote(ctx, []byte(addr)); err != nil {
			return err
		}
		<-ctx.Done()
		return context.Cause(ctx)
	})
}

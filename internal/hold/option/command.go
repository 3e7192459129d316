package option

import (
	"time"

	"github.com/conchlock/conch/internal/jobs/memo"
	"github.com/conchlock/conch/internal/jobs/period"
)

// Supervised tells views that the caller stops its command when the hold ends.
func Supervised() func(*Settings) {
	return func(s *Settings) { s.Supervised = true }
}

// WithRetry makes the Lock of a job with a schedule also return the errors of r.Check. It is the option
// behind conch lock --retry-after.
func WithRetry(r *memo.Retry) func(*Settings) {
	return func(s *Settings) { s.Retry = r }
}

// OnlyReports is for a caller that does no work under the lock, and at most records a result. Lock and
// TryLock then check the job's record, and begin no run. The attempts have no limit unless
// conch.WithAttempts sets one.
func OnlyReports() func(*Settings) {
	return func(s *Settings) { s.BeginLater, s.OnlyReports = true, true }
}

// WaitSince makes the time of conch.WithWait count from an earlier moment, such as the start of the command.
func WaitSince(began time.Time) func(*Settings) {
	return func(s *Settings) { s.Wait.Since = began }
}

// Following is conch.EveryIn or conch.Each for a schedule that was read from a text.
func Following(schedule period.Schedule) func(*Settings) {
	return func(s *Settings) { s.Schedule, s.Wrong = &schedule, nil }
}

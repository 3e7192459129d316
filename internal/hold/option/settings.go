// Package option has what the options of a call amount to, and the rules for combining them. A conch.Option
// is a function that edits Settings. Package conch has the options for programs, and this package has those
// that only the command uses.
package option

import (
	"cmp"
	"errors"
	"log/slog"
	"time"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/hold/locker"
	"github.com/conchlock/conch/internal/jobs/memo"
	"github.com/conchlock/conch/internal/jobs/period"
	"github.com/conchlock/conch/internal/jobs/reservation"
)

// Settings is the result of a call's options. A pointer is nil unless its option was given.
type Settings struct {
	locker.Request
	Job
	Wait Wait

	Lease *time.Duration
	Owner *string
	Warn  func(string)
}

// Job is what the options of a job set.
type Job struct {
	Key   string // It is that of Once.
	Wrong error  // It says what is wrong with the key or the schedule.

	Schedule *period.Schedule // It gives the key, for the time Started. It is nil with Once.
	Started  time.Time
	Grace    *time.Duration

	HungAfter    *time.Duration
	Attempts     *int
	Rerun, Force bool
	Retry        *memo.Retry

	Program        string
	RecordProgress locker.Progress
	BeginLater     bool // The caller records that the run begins, as a try and LockAll do.
	OnlyReports    bool // The caller records a result, and does no work under the lock.
}

// IsJob reports whether a call acquires its lock for a run.
func (j *Job) IsJob() bool { return j.Key != "" || j.Schedule != nil || j.Rerun }

// MaxAttempts returns how many runs may begin for the key, or 0 if the caller sets no limit.
func (j *Job) MaxAttempts() int {
	switch {
	case j.Attempts != nil:
		return *j.Attempts
	case j.Rerun, j.OnlyReports: // Neither repeats work that nobody has asked for.
		return 0
	case j.Retry != nil: // The wait is its limit. A high number in its place would delay the alert.
		return 0
	}
	return 1 // A run without a success may have done its work.
}

// Reserves reports whether a call asks for a long lease, or is a step under an owner's reservation.
func (s *Settings) Reserves() bool { return s.Lease != nil || s.Owner != nil }

// Warner returns the function of conch.WithWarnings, or the default.
func (s *Settings) Warner(lock string) func(string) {
	if s.Warn != nil {
		return s.Warn
	}
	return func(text string) { slog.Warn("conch: "+text, "lock", lock) }
}

// Check returns what is wrong with the settings, or nil.
func (s *Settings) Check() error {
	return cmp.Or(s.checkJob(), s.checkReservation(), s.Wait.check(), algo.CheckText("label", s.Label), algo.CheckText("trace", s.Trace))
}

// checkJob returns what is wrong with the options of a job, or nil.
func (s *Settings) checkJob() error {
	switch {
	case s.Wrong != nil:
		return s.Wrong
	case s.IsJob() && !s.Share.Whole():
		return errors.New("a job needs the whole lock, because several that share it could run at a time: use a Mutex")
	case s.Grace != nil && (s.Schedule == nil || !s.Schedule.IsCron()):
		return errors.New("WithGrace applies only to a job with Schedule")
	case s.Grace != nil && memo.CheckGrace(*s.Grace) != nil:
		return memo.CheckGrace(*s.Grace)
	case s.HungAfter != nil && !s.IsJob():
		return errors.New("WithHungAfter applies only to a job with Once, Schedule, Every or Each")
	case s.HungAfter != nil && memo.CheckHungAfter(*s.HungAfter) != nil:
		return memo.CheckHungAfter(*s.HungAfter)
	case s.Attempts != nil && !s.IsJob():
		return errors.New("WithAttempts applies only to a job with Once, Schedule, Every or Each")
	case s.Attempts != nil:
		return memo.CheckAttempts(*s.Attempts)
	}
	return nil
}

func (s *Settings) checkReservation() error {
	switch {
	case !s.Reserves():
		return nil
	case !s.Share.Whole():
		return errors.New("a long lease or an owner needs the whole lock: use a Mutex")
	case s.Lease == nil:
		_, err := reservation.OwnerName(*s.Owner)
		return err
	case s.Owner != nil:
		return errors.New("WithLease does not apply to an owner: to let a step survive an outage, see docs/leases.md#steps-that-survive-an-outage")
	case s.Leads:
		return errors.New("a leader cannot have a long lease, because nobody could take over before the lease ends")
	}
	return reservation.CheckLength(*s.Lease)
}

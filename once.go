package conch

import (
	"errors"
	"time"

	"github.com/conchlock/conch/internal/memo"
	"github.com/conchlock/conch/internal/period"
)

// ErrDone is returned by Lock, TryLock and Do if the run for which they were to acquire
// the lock has succeeded before; see Once. The caller does not hold the lock.
var ErrDone = errors.New("done already")

// ErrNoRecord is returned by Lock, TryLock and Do if they had the lock for a run, but the voters
// could not say whether it is done, or could not record that it begins. The error also wraps the
// reason, such as ErrNotesFull. The caller does not hold the lock.
var ErrNoRecord = errors.New("the job is not run")

// Once acquires the lock only if no run with the given key has succeeded under it.
// Otherwise the error wraps ErrDone, and says who has done it and when:
//
//	err := peer.Mutex("invoices").Do(ctx, send, conch.Once("2026-12"))
//	if errors.Is(err, conch.ErrDone) {
//		return nil
//	}
//
// Do records the result of its function. After Lock, call Hold.Complete or Hold.Fail. A run
// that fails, is told to stop, loses the lock or cannot be recorded leaves the key open: the
// next waiter runs. So each key has at least one successful run, and exactly one unless the
// record of it fails. If a job may run twice, or not at all, there is a warning; see WithWarnings.
//
// The key is 1 to 128 bytes of printable UTF-8. Keys that look alike are the same, as with the
// names of locks. A lock remembers its last 100 keys in full, and 500 more as fingerprints. This
// needs an algorithm with leases; see Config.Algorithm.
func Once(key string) Option {
	return func(o *settings) { o.key, o.wrong = memo.Key(key) }
}

// CheckKey returns an error that says what is wrong with a key for Once, or nil.
func CheckKey(key string) error {
	_, err := memo.Key(key)
	return err
}

// Every is Once for a period of the UTC clock, as Period returns it for the time at which
// Lock, TryLock or Do is called. So a caller that waits until the next period has begun
// does not run again what was done in its own. A period that is older than the last 100 runs
// counts as done, with a warning.
//
//	err := peer.Mutex("cleanup").Do(ctx, clean, conch.Every(time.Hour, 0))
//
// For jobs that are started by local time, use Each.
func Every(every, at time.Duration) Option {
	return func(o *settings) { o.key, o.wrong = Period(time.Now(), every, at) }
}

// Period returns the key, for Once, of the period that t lies in. Periods follow each
// other without a gap, and one of them begins at midnight UTC, on a Monday, plus at. So
// with 24*time.Hour and 3*time.Hour they begin each day at 03:00 UTC.
//
// Callers on several machines get the same key unless the period ends between their
// calls, by their clocks. Choose at such that the calls are far from both ends.
func Period(t time.Time, every, at time.Duration) (string, error) {
	s, err := period.Fixed(every, at)
	if err != nil {
		return "", err
	}
	return s.At(t).Key(), nil
}

// Unit is a unit of the calendar.
type Unit string

// The units of the calendar. Weeks begin on Mondays.
const (
	Day   Unit = period.Day
	Week  Unit = period.Week
	Month Unit = period.Month
)

// Each is like Every, for the days, weeks or months of a time zone; see CalendarPeriod.
//
//	err := peer.Mutex("nightly-report").Do(ctx, report, conch.Each(conch.Day, "Europe/Berlin", 0))
func Each(unit Unit, zone string, at time.Duration) Option {
	return func(o *settings) { o.key, o.wrong = CalendarPeriod(time.Now(), unit, zone, at) }
}

// CalendarPeriod returns the key, for Once, of the day, week or month that t lies in. The zone is
// a name of the IANA database, which is built in, or empty for UTC. A period begins when the
// zone's clocks show the time of day at, in whole minutes, so daylight saving does not move it.
func CalendarPeriod(t time.Time, unit Unit, zone string, at time.Duration) (string, error) {
	s, err := period.Calendar(string(unit), zone, at)
	if err != nil {
		return "", err
	}
	return s.At(t).Key(), nil
}

// WithProgram says what runs under Once, Every or Each, in the same words on every machine. If
// another program has done the run, there is a warning. The default is the file name of the
// executable. The name is cut to 48 bytes.
func WithProgram(name string) Option {
	return func(o *settings) { o.program = name }
}

// WithWarnings has f called with each reason why a job under Once, Every or Each may run twice, or
// not at all. For example, another program has done the run, the schedule has changed, or an earlier
// run has left no result. By default, warnings go to slog.Default. Lock returns after f has.
func WithWarnings(f func(warning string)) Option {
	return func(o *settings) { o.warn = f }
}

package conch

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/conchlock/conch/internal/locker"
	"github.com/conchlock/conch/internal/memo"
	"github.com/conchlock/conch/view"
)

// ErrDone is returned by Lock, TryLock and Do if the run for which they were to acquire
// the lock has succeeded before; see Once. The caller does not hold the lock.
var ErrDone = errors.New("done already")

// Once acquires the lock only if no run with the given key has succeeded under it.
// Otherwise the error wraps ErrDone, and says who has done it and when:
//
//	err := peer.Mutex("invoices").Do(ctx, send, conch.Once("2026-12"))
//	if errors.Is(err, conch.ErrDone) {
//		return nil
//	}
//
// Do records the run when its function returns nil. After Lock, call Hold.Complete. A run
// that fails, loses the lock or cannot be recorded leaves the key open: the next waiter
// runs. So each key has at least one successful run, and exactly one unless the record of
// it fails.
//
// The key is 1 to 128 bytes of printable UTF-8. A lock remembers its last 100 keys. This
// needs an algorithm with leases; see Config.Algorithm.
func Once(key string) Option {
	return func(o *settings) { o.key, o.wrong = key, CheckKey(key) }
}

// CheckKey returns an error that says what is wrong with a key for Once, or nil.
func CheckKey(key string) error {
	_, err := memo.Key(key)
	return err
}

// Every is Once for a period of the UTC clock, as Period returns it for the time at which
// Lock, TryLock or Do is called. So a caller that waits until the next period has begun
// does not run again what was done in its own.
//
//	err := peer.Mutex("nightly-report").Do(ctx, report, conch.Every(24*time.Hour, 0))
func Every(every, at time.Duration) Option {
	return func(o *settings) { o.key, o.wrong = Period(time.Now(), every, at) }
}

// Limits of a period. Clocks differ by more than the shortest, if nobody sets them.
const (
	minPeriod = time.Second
	maxPeriod = 366 * 24 * time.Hour
)

// Period returns the key, for Once, of the period that t lies in. Periods follow each
// other without a gap, and one of them begins at midnight UTC, on a Monday, plus at. So
// with 24*time.Hour and 3*time.Hour they begin each day at 03:00 UTC.
//
// Callers on several machines get the same key unless the period ends between their
// calls, by their clocks. Choose at such that the calls are far from both ends.
func Period(t time.Time, every, at time.Duration) (string, error) {
	switch {
	case every < minPeriod:
		return "", fmt.Errorf("a period of %s is too short, the least is %s", brief(every), minPeriod)
	case every > maxPeriod:
		return "", fmt.Errorf("a period of %s is too long, the most is %s", brief(every), brief(maxPeriod))
	case at < 0:
		return "", fmt.Errorf("a period cannot begin at %s: give the time since midnight", at)
	}
	at %= every
	start := t.UTC().Add(-at).Truncate(every).Add(at) // Truncate counts from a Monday
	return start.Format(time.RFC3339Nano) + "/" + brief(every), nil
}

// brief writes a duration without the zeros behind it.
func brief(d time.Duration) string {
	text := d.String()
	for _, zero := range []string{"m0s", "h0m"} {
		if strings.HasSuffix(text, zero) {
			text = text[:len(text)-2]
		}
	}
	return text
}

// run is the work for which a lock was acquired with Once or Every.
type run struct {
	key, by string
	began   time.Time
}

// begin acquires a lock for a run that is still to be done.
func (m *Mutex) begin(ctx context.Context, o settings) (*Hold, error) {
	for {
		h, err := m.from.Acquire(ctx, m.name, o.Request)
		if err != nil {
			return nil, err
		}
		known := o.Progress.Report(func(context.Context) {
			o.Progress(0, view.Lock{Name: m.name, Holder: &view.Holder{Token: uint64(h.Token()), Label: o.Label}})
		})
		err = undone(ctx, h, o.key)
		known()
		switch {
		case err == nil:
			return &Hold{m, h, &run{o.key, cmp.Or(o.Label, processName()), time.Now()}}, nil
		case errors.Is(err, ErrLost) && ctx.Err() == nil:
			h.Release() // the majority was gone for a while: wait again
		default:
			h.Release() // whether it was lost by now makes no difference
			return nil, err
		}
	}
}

// undone returns nil if no run with the key has succeeded.
func undone(ctx context.Context, h locker.Hold, key string) error {
	m, err := h.Recall(ctx)
	if err != nil {
		return fmt.Errorf("whether %q is done is not known: %w", key, err)
	}
	for _, r := range m.Runs() {
		if r.Key == key {
			return fmt.Errorf("%w: %s, by %s, at %s, in %s", ErrDone, r.Key, r.By, r.At.Format(time.RFC3339), r.Took)
		}
	}
	return nil
}

// processName says who this is if the program does not.
func processName() string {
	host, err := os.Hostname()
	if err != nil {
		host = "unknown host"
	}
	return fmt.Sprintf("%s, process %d", host, os.Getpid())
}

// Complete records that the run for which the lock was acquired, with Once or Every, has
// succeeded. Call it before Unlock. Later callers with the same key then get ErrDone.
//
// After an error, the next caller with this key may run again. Complete waits for a
// majority of the voters until ctx ends or the hold is lost.
func (h *Hold) Complete(ctx context.Context) error {
	r := h.run
	if r == nil {
		return lockError(h.Lock(), errors.New("it was acquired without Once and Every: there is no run to complete"))
	}
	err := h.inner.Remember(ctx, func(m *memo.Memo) error {
		return m.Add(memo.Run{Key: r.key, By: r.by, At: r.began, Took: time.Since(r.began)})
	})
	if err != nil {
		return lockError(h.Lock(), fmt.Errorf("the run succeeded, but %q is not recorded as done and may run again: %w", r.key, err))
	}
	return nil
}

package memo_test

import (
	"errors"
	"testing"
	"time"

	"github.com/conchlock/conch/internal/jobs/memo"
	"github.com/conchlock/conch/internal/jobs/period"
)

const (
	retryAfter = 2 * time.Minute
	givesUp    = time.Duration(-1)
)

func (l *lock) weekly() memo.Start {
	s, err := period.New("week", "", 0)
	l.must(err)
	return following(s)
}

// wait returns how long a start of Friday has to wait at a time, or givesUp.
func (l *lock) wait(r *memo.Retry, at time.Time) time.Duration {
	s := l.weekly()
	s.Started, s.At = friday(), at
	s.Key = s.OwnKey()
	err := r.Check(l.Memo, s)
	if early, ok := errors.AsType[*memo.TooEarly](err); ok {
		return early.Wait
	} else if errors.Is(err, memo.ErrNoRetry) {
		return givesUp
	}
	l.must(err)
	return 0
}

func TestRetry(t *testing.T) {
	const minute = time.Minute
	for _, c := range []struct {
		name                        string
		code, own                   int
		failed, now, deadline, want time.Duration // The times count from Friday.
	}{
		{name: "within the pause", code: 1, now: minute, want: minute},
		{name: "after the pause", code: 1, now: retryAfter},
		{name: "no result", code: -1, now: minute, want: minute},
		{name: "previous period", code: 1, failed: -7 * day},
		{name: "own failures", code: 1, own: 2, want: retryAfter + time.Second},
		{name: "many own failures", code: 1, own: 50, want: retryAfter + 5*time.Second},
		{name: "early deadline", code: 1, deadline: minute, want: givesUp},
		{name: "first try after the deadline", code: 1, now: 3 * minute, deadline: minute},
		{name: "second try after the deadline", code: 1, own: 1, now: 3 * minute, deadline: minute, want: givesUp},
		{name: "end of the period", code: 1, failed: 3*day - minute, now: 3*day - minute, want: givesUp},
		{name: "a dead machine's lease outlasts the period", code: -1, failed: 3*day - 3*minute, now: 3*day + 2*minute},
		{name: "both lease and pause outlast the period", code: -1, failed: 3*day - minute, now: 3*day + 4*minute, want: givesUp},
		{name: "second try after the period", code: 1, own: 1, failed: 3*day - 3*minute, now: 3*day + 2*minute, want: givesUp},
	} {
		l, r := newLock(t), &memo.Retry{After: retryAfter}
		if c.deadline != 0 {
			r.Deadline = friday().Add(c.deadline)
		}
		for range c.own {
			r.Failed()
		}
		l.try(l.weekly(), friday().Add(c.failed), c.code)
		if got := l.wait(r, friday().Add(c.now)); got != c.want {
			t.Errorf("%s: got %v, want %v", c.name, got, c.want)
		}
	}
}

func TestRetryEndsOnlyIfFailureIsForgotten(t *testing.T) {
	l, r := newLock(t), &memo.Retry{After: retryAfter}
	key := l.try(l.weekly(), hours(0), 1).Key
	l.wait(r, hours(0))
	l.try(memo.Start{Rerun: true}, hours(1), 1)
	l.try(once("other", 0), hours(1), 1)
	if got := l.wait(r, hours(2)); got != 0 {
		t.Errorf("after other failures: %v", got)
	}
	if l.Forget(key); l.wait(r, hours(2)) != givesUp {
		t.Error("the start goes on after its key was forgotten")
	}
}

func TestRetryWithWrongClocks(t *testing.T) {
	for _, c := range []struct{ failer, waiter, want time.Duration }{
		{50 * time.Second, 0, retryAfter},
		{0, -50 * time.Second, retryAfter},
		{0, 50 * time.Second, retryAfter - 50*time.Second},
		{-time.Minute, time.Minute, 0},
		{day, -day, retryAfter},
		{-day, day, retryAfter},
	} {
		l, r := newLock(t), &memo.Retry{After: retryAfter}
		l.ClockAhead = c.failer
		l.try(l.weekly(), friday().Add(c.failer), -1)
		l.ClockAhead = c.waiter
		now := friday().Add(c.waiter)
		if first, second := l.wait(r, now), l.wait(r, now.Add(c.want)); first != c.want || second != 0 {
			t.Errorf("with clocks ahead by %s and %s, the start waits %s and %s, want %s once", c.failer, c.waiter, first, second, c.want)
		}
	}
}

// After a dead machine's lease, the waiters of several periods enter in any order.
func TestLateTry(t *testing.T) {
	for _, c := range []struct {
		paused, newerSuccess bool
		want                 time.Duration
	}{{true, true, givesUp}, {true, false, 0}, {false, true, 0}} {
		l, r := newLock(t), &memo.Retry{After: retryAfter}
		start := l.weekly()
		start.Attempts = 5
		l.try(start, friday(), -1)
		if c.paused {
			l.wait(r, friday())
		}
		if c.newerSuccess {
			l.try(start, friday().Add(4*day), 0)
		}
		if got := l.wait(r, friday().Add(5*day)); got != c.want {
			t.Errorf("%+v: got %v", c, got)
		}
	}
}

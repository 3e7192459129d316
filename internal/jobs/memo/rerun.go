package memo

import (
	"time"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/rpc/fault"
)

// latest returns the run that has begun last, unless a later one has succeeded. It returns nil if
// there is none.
func (m *Memo) latest() *Run {
	switch k := &m.kept; {
	case k.GetBegun() != nil:
		return new(decodeRun(k.GetBegun().GetRun()))
	case m.failing(k.GetFailed()):
		return new(decodeRun(k.GetFailed().GetRun()))
	case m.newest() != nil:
		return new(decodeRun(m.newest()))
	}
	return nil
}

// latestKey returns the key for a rerun by the hold with this token.
//
// With a cron schedule, that is the latest scheduled time. The present period of another schedule may
// still get its own start, which a rerun must not take away. So the key is that of the latest run or,
// if a whole period has passed without one, that of the previous period.
func (m *Memo) latestKey(token algo.Token, now time.Time) (string, error) {
	if begun, repeated := m.Begun(token); repeated {
		return begun.Key, nil
	}
	latest := m.latest()
	if latest == nil {
		return "", fault.Errorf(fault.ErrNoJob, "%v: the lock has no record of a run", fault.ErrNoJob)
	}
	t, err := m.newTimetable(latest.Key, m.successes(), now)
	switch {
	case err != nil:
		return "", fault.Errorf(fault.ErrNoJob, "%v: its schedule cannot be read here: %v", fault.ErrNoJob, err)
	case t == nil:
		return latest.Key, nil
	case t.IsCron():
		return t.For(now).Key(), nil
	}
	previous := t.At(now).Previous()
	if p, _ := t.find(latest.Key); p.Start().Before(previous.Start()) {
		return previous.Key(), nil
	}
	return latest.Key, nil
}

package memo

import (
	"fmt"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/period"
	conchv1 "github.com/conchlock/conch/proto/conch/v1"
)

const (
	// DefaultGrace is how long after its scheduled time a job becomes overdue.
	DefaultGrace = time.Hour
	// ClockTolerance is by how much the clocks of two machines may differ without a warning.
	ClockTolerance = time.Minute
)

// CheckGrace returns what is wrong with a grace period, or nil.
func CheckGrace(grace time.Duration) error {
	if grace < 0 || grace > period.Longest {
		return fmt.Errorf("a grace period of %s is out of range: use 0 to 366 days, such as 30m", grace)
	}
	return nil
}

// Start is one start of a job, on one machine. Its times are by that machine's clock.
type Start struct {
	Run // At is the present time.
	// Schedule has given the run its key, for the time Started. It is nil for other keys.
	Schedule *period.Schedule
	// Started is in the zone that the machine's scheduler follows.
	Started time.Time
	Grace   time.Duration // It applies to a cron schedule.
}

// ClusterTime converts a time of this machine's clock to that of the voters, if they are far apart.
// Runs are recorded in this time, so that a wrong clock cannot move an alert.
func (m *Memo) ClusterTime(t time.Time) time.Time {
	if m.ClockAhead.Abs() <= ClockTolerance {
		return t
	}
	return t.Add(-m.ClockAhead)
}

// CheckStart is Check, with further warnings about the start's schedule and clock.
func (m *Memo) CheckStart(s Start) Verdict {
	v := m.Check(s.Run)
	v.Warnings = append(v.Warnings, m.startWarnings(s, v.Done != "")...)
	v.Rescheduled = s.Schedule != nil && s.Schedule.IsCron() && !m.follows(s)
	return v
}

// BeginStart is Begin, with the warnings of CheckStart. It records the start's schedule even if the
// run is done.
func (m *Memo) BeginStart(s Start, token algo.Token) (Verdict, error) {
	warnings := m.startWarnings(s, m.Check(s.Run).Done != "")
	m.setSchedule(s)
	s.At = m.ClusterTime(s.At)
	v, err := m.Begin(s.Run, token)
	v.Warnings = append(v.Warnings, warnings...)
	return v, err
}

// cron returns the cron schedule that the lock has recorded. It returns false if there is none.
func (m *Memo) cron() (_ period.Schedule, ok bool, err error) {
	kept := m.kept.GetSchedule()
	if kept == nil {
		return period.Schedule{}, false, nil
	}
	s, err := period.Cron(kept.GetExpression(), kept.GetZone())
	return s, err == nil, err
}

// follows reports whether the lock has recorded the cron schedule and the grace period of a start.
func (m *Memo) follows(s Start) bool {
	return m.hasCron(s) && m.kept.GetSchedule().GetGrace().AsDuration() == s.Grace
}

// hasCron is like follows, whatever the grace period is.
func (m *Memo) hasCron(s Start) bool {
	now := m.ClusterTime(s.At)
	recorded, ok, _ := m.cron()
	return ok && recorded.SameCron(*s.Schedule, now) && !isFuture(m.kept.GetSchedule().GetSince().AsTime(), now)
}

// setSchedule records the schedule of a start. Only a cron schedule needs a record, because the keys
// of the others describe them.
func (m *Memo) setSchedule(s Start) {
	switch {
	case s.Schedule == nil:
	case !s.Schedule.IsCron():
		m.kept.Schedule = nil
	case m.hasCron(s):
		m.kept.Schedule.Grace = durationpb.New(s.Grace)
	default:
		expression, zone := s.Schedule.Source()
		since := s.Schedule.At(m.ClusterTime(s.Started)).Start()
		m.kept.Schedule = &conchv1.Schedule{Expression: expression, Zone: zone, Grace: durationpb.New(s.Grace), Since: timestamppb.New(since)}
	}
}

func isFuture(t, now time.Time) bool { return t.After(now.Add(ClockTolerance)) }

func (m *Memo) startWarnings(s Start, done bool) (warnings []string) {
	if s.Schedule == nil {
		return nil
	}
	for _, text := range []string{m.clockWarning(s), m.scheduleWarning(s), m.skipWarning(s, done)} {
		if text != "" {
			warnings = append(warnings, text)
		}
	}
	return warnings
}

func (m *Memo) clockWarning(s Start) string {
	const advice = "so the job may run at the wrong time, or be skipped: synchronize the clocks, for example with NTP"
	// A client on another machine reports when it was started, which cannot be after now.
	ahead := m.ClockAhead + max(0, s.Started.Sub(s.At))
	switch last := m.newest(); {
	case ahead > ClockTolerance:
		return fmt.Sprintf("this machine's clock is %s ahead of the cluster's, %s", ahead.Round(time.Second), advice)
	case ahead < -ClockTolerance:
		return fmt.Sprintf("this machine's clock is %s behind the cluster's, %s", -ahead.Round(time.Second), advice)
	case last != nil && isFuture(last.GetAt().AsTime(), s.At):
		return fmt.Sprintf("the clock of %s, which did the last run, was at least %s ahead of this machine's, %s",
			last.GetBy(), last.GetAt().AsTime().Sub(s.At).Round(time.Second), advice)
	}
	return ""
}

func (m *Memo) scheduleWarning(s Start) string {
	if !s.Schedule.IsCron() {
		return ""
	}
	if recorded, ok, _ := m.cron(); ok && !recorded.SameCron(*s.Schedule, s.Started) {
		return fmt.Sprintf("the schedule has changed from %q to %q: use the same one on all machines, and a separate lock for each schedule", recorded, s.Schedule)
	}
	return ""
}

// skipWarning explains why a start is skipped although no other machine has had the same start.
func (m *Memo) skipWarning(s Start, done bool) string {
	if !done {
		return ""
	}
	r, listed := m.success(s.Key)
	switch {
	case !listed:
	case isEarly(s.Schedule.At(s.Started), r.At) && m.ClockAhead <= ClockTolerance:
		return fmt.Sprintf("this start is skipped, because %s ran %s too early, at %s, probably by a wrong clock: conch jobs forget lets it run again", r.By, r.Key, r.At.Format(time.RFC3339))
	case s.Started.Sub(r.At) > ClockTolerance && s.Schedule.Collides(s.Started):
		return fmt.Sprintf("this start is skipped, because a change of the clocks has put it into the same period as the previous one, %s: give the job its cron expression and time zone (--schedule and --zone)", r.Key)
	}
	return ""
}

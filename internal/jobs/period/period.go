// Package period divides time into the periods of jobs, and names each with a key. With a cron
// expression, a period lasts from one scheduled time to the next.
//
// Keys are stored, so their forms never change:
//
//	2026-12-18T03:00:00Z/24h                        the start in UTC, and the length
//	2026-12-18T03:00/day/Europe/Berlin              the start on the zone's clocks, the unit, and the zone
//	2026-12-18T06:30:00+01:00/6h+30m/Europe/Berlin  the start, the length, any shift from midnight, and the zone
//	2026-12-18T03:00+01:00/cron                     a time that a cron expression names
package period

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/conchlock/conch/internal/text/age"
)

// Units of the calendar.
const (
	Day   = "day"
	Week  = "week"
	Month = "month"
)

const (
	day = 24 * time.Hour
	// Clocks differ by more than the shortest period, if nobody sets them.
	shortest = time.Second
	// Longest is the maximum length of a period, and of a grace period.
	Longest = 366 * day
)

// Schedule is a sequence of periods without gaps. It has one of every, unit and cron.
type Schedule struct {
	every time.Duration
	unit  string
	cron  *expression
	text  string         // of cron
	zone  *time.Location // It is nil for lengths that follow UTC.
	at    time.Duration
}

// kind says how a schedule divides time. Each kind has its own form of keys.
type kind int

const (
	fixed     kind = iota // equal lengths
	calendar              // days, weeks or months of a zone
	zoned                 // lengths by the clocks of a zone
	scheduled             // a cron expression
)

func (s Schedule) kind() kind {
	switch {
	case s.cron != nil:
		return scheduled
	case s.unit != "":
		return calendar
	case s.zone != nil:
		return zoned
	}
	return fixed
}

// Fixed returns periods of the same length. One of them begins at midnight UTC, on a Monday,
// plus at.
func Fixed(every, at time.Duration) (Schedule, error) {
	switch {
	case every < shortest:
		return Schedule{}, fmt.Errorf("a period of %s is too short, the minimum is %s", age.Exact(every), shortest)
	case every > Longest:
		return Schedule{}, fmt.Errorf("a period of %s is too long, the maximum is %s", age.Exact(every), age.Exact(Longest))
	case at < 0:
		return Schedule{}, fmt.Errorf("a period cannot begin at %s: give the time since midnight", at)
	}
	return Schedule{every: every, at: at % every}, nil
}

// Zoned is like Fixed, but measures the length by the clocks of a zone, so that daylight saving does
// not move the periods. Without a zone it is the same as Fixed.
func Zoned(every time.Duration, zone string, at time.Duration) (Schedule, error) {
	s, err := Fixed(every, at)
	if err == nil && zone != "" {
		s.zone, err = loadZone(zone)
	}
	return s, err
}

// Calendar returns the days, weeks or months of a zone, or of UTC if that is empty. They begin
// when the zone's clocks show at: on each day, on Mondays, or on the first of the month.
func Calendar(unit, zone string, at time.Duration) (Schedule, error) {
	if !isUnit(unit) {
		return Schedule{}, fmt.Errorf("%q is not a calendar unit: use day, week or month", unit)
	}
	if at < 0 || at >= day || at%time.Minute != 0 {
		return Schedule{}, fmt.Errorf("a %s cannot begin at %s: give a time of day, in whole minutes", unit, at)
	}
	loaded, err := loadZone(zone)
	return Schedule{unit: unit, zone: loaded, at: at}, err
}

func isUnit(text string) bool { return text == Day || text == Week || text == Month }

// Cron returns the periods that begin whenever Debian's cron starts a job with this expression, on a
// machine in a zone, or in UTC if that is empty.
//
// Cron starts a job at a fixed time once when the clocks repeat that time, and right after the
// change when they skip it. A job whose minute or hour begins with "*" simply follows the clocks.
func Cron(text, zone string) (Schedule, error) {
	// The text is stored, and the stored form of an abbreviation is in lower case.
	words := strings.Fields(text)
	if len(words) == 1 && strings.HasPrefix(words[0], "@") {
		text = strings.ToLower(text)
	}

	e, err := parseExpression(text)
	if err != nil {
		return Schedule{}, err
	}
	s := Schedule{cron: &e, text: strings.Join(strings.Fields(text), " ")}
	if s.zone, err = loadZone(zone); err != nil {
		return Schedule{}, err
	}
	if _, fires := s.nextStart(reference()); !fires {
		return Schedule{}, fmt.Errorf("%w: the clocks of %s skip all the times that it names; choose another hour", ErrNever, s.zone)
	}
	return s, nil
}

// New returns a schedule as people write it: every is a unit, or a duration that may be in days.
func New(every, zone string, at time.Duration) (Schedule, error) {
	if isUnit(every) {
		return Calendar(every, zone, at)
	}
	length, err := ParseDuration(every)
	if err != nil {
		return Schedule{}, errors.New("write day, week, month, or a duration such as 24h, 90m or 7d")
	}
	return Zoned(length, zone, at)
}

// IsCron reports whether s follows a cron expression.
func (s Schedule) IsCron() bool { return s.cron != nil }

// Length returns the length of the periods, or 0 for a calendar and a cron expression.
func (s Schedule) Length() time.Duration { return s.every }

// Source returns the arguments with which Cron returns s.
func (s Schedule) Source() (expression, zone string) { return s.text, s.zone.String() }

// In returns t on the clocks of the schedule's zone.
func (s Schedule) In(t time.Time) time.Time { return t.In(cmp.Or(s.zone, time.UTC)) }

// String describes the schedule for people. Different schedules have different descriptions.
func (s Schedule) String() string {
	text := cmp.Or(s.text, s.unit, age.Exact(s.every))
	switch {
	case s.at == 0:
	case s.at < day && s.at%time.Minute == 0:
		text += time.Time{}.Add(s.at).Format(" at 15:04")
	default:
		text += " at " + age.Exact(s.at)
	}
	if s.zone != nil {
		text += " in " + s.zone.String()
	}
	return text
}

// SameCron reports whether two cron schedules are the same in the year from t, however their
// expressions are spelled and their zones are named.
func (s Schedule) SameCron(other Schedule, t time.Time) bool {
	return *s.cron == *other.cron && sameClocks(s.zone, other.zone, t)
}

// FiresLocally reports whether a cron schedule names the minute of t on t's own clocks, but not on
// those of its zone. A job that is started then is probably started by a cron in the wrong zone.
func (s Schedule) FiresLocally(t time.Time) bool {
	local := s
	local.zone = t.Location()
	return local.Fires(t) && !s.Fires(t)
}

// Fires reports whether a start at t is on time for a cron schedule: within its minute, or early.
func (s Schedule) Fires(t time.Time) bool { return t.Sub(s.For(t).start) < time.Minute }

// Backward returns a range of a cron expression that runs backwards, or "" if it has none. Such a
// range is empty in Debian's cron, while some other schedulers let it wrap around.
func (s Schedule) Backward() string {
	words, _ := timeFields(s.text) // Cron has checked the text.
	for i, word := range words {
		for item := range strings.SplitSeq(word, ",") {
			if values, _ := fields()[i].parse(item); values == 0 {
				return item
			}
		}
	}
	return ""
}

// Period is one period of a schedule.
type Period struct {
	Schedule Schedule
	// start is in UTC. In a calendar, it is what the clocks show at the start.
	start time.Time
}

// At returns the period that t lies in. A calendar goes by what the clocks show, as cron does. So
// a time of day is in the period of its date, however the clocks were changed on that day.
func (s Schedule) At(t time.Time) Period {
	switch s.kind() {
	case zoned, scheduled:
		return Period{s, s.latestStart(t)}
	case calendar:
		t = wallTime(t, s.zone)
	}
	t = t.UTC().Add(-s.at)
	switch s.unit {
	case Day:
		t = t.Truncate(day)
	case Week:
		t = t.Truncate(7 * day) // Truncate counts from a Monday.
	case Month:
		t = time.Date(t.Year(), t.Month(), 1, 0, 0, 0, 0, time.UTC)
	default:
		t = t.Truncate(s.every)
	}
	return Period{s, t.Add(s.at)}
}

// Early is by how much a start may precede its scheduled time, because its scheduler has another clock.
const Early = 5 * time.Second

// For returns the period to which a start at t belongs. That is the one in which t lies, except
// that a start shortly before a scheduled time belongs to that time.
func (s Schedule) For(t time.Time) Period {
	if s.IsCron() {
		t = t.Add(Early)
	}
	return s.At(t)
}

// Find returns the period of s that is the same as p, if there is one.
func (s Schedule) Find(p Period) (_ Period, ok bool) {
	own := Period{s, p.start}
	switch {
	case s.kind() != calendar:
		own = s.At(p.start)
	case s.at != p.Schedule.at:
		return Period{}, false
	}
	return own, own.Same(p)
}

// Same reports whether a job that is done for p is also done for q. The two must have the same
// length or unit, and cover the same time, but their zones may have different names. Scheduled
// times are the same whichever expressions name them.
func (p Period) Same(q Period) bool {
	a, b := p.Schedule, q.Schedule
	switch {
	case a.every != b.every || a.unit != b.unit || !p.start.Equal(q.start):
		return false
	case a.IsCron() || a.at == b.at && a.zone.String() == b.zone.String():
		return true
	}
	return p.Start().Equal(q.Start()) && p.End().Equal(q.End())
}

// Identity returns a text that is equal for periods that are the Same. It is stored, so it never changes.
func (p Period) Identity() string {
	return fmt.Sprintf("%d/%d/%s", p.start.UnixMilli(), p.Schedule.every, p.Schedule.unit)
}

// Next returns the period after p.
func (p Period) Next() Period { return p.step(forward) }

// Previous returns the period before p.
func (p Period) Previous() Period { return p.step(backward) }

func (p Period) step(dir direction) Period {
	switch s := p.Schedule; {
	case s.unit == Day:
		p.start = p.start.AddDate(0, 0, int(dir))
	case s.unit == Week:
		p.start = p.start.AddDate(0, 0, 7*int(dir))
	case s.unit == Month:
		p.start = p.start.AddDate(0, int(dir), 0)
	case s.kind() == fixed:
		p.start = p.start.Add(time.Duration(dir) * s.every)
	case dir == forward:
		p.start, _ = s.nextStart(p.start) // Cron has checked that the expression fires.
	default:
		p.start = s.latestStart(p.start.Add(-1))
	}
	return p
}

// Start returns when the period begins, in UTC. If the clocks skip or repeat the time of day at which
// a calendar's period begins, the result may be off by as much as they were changed.
func (p Period) Start() time.Time {
	if p.Schedule.kind() != calendar {
		return p.start
	}
	w := p.start
	return time.Date(w.Year(), w.Month(), w.Day(), w.Hour(), w.Minute(), 0, 0, p.Schedule.zone).UTC()
}

// End returns when the next period begins.
func (p Period) End() time.Time { return p.Next().Start() }

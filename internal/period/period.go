// Package period divides time into the periods of jobs, and names each with a key.
//
// Keys are stored, so their two forms never change:
//
//	2026-12-18T03:00:00Z/24h            the start in UTC, and the length
//	2026-12-18T03:00/day/Europe/Berlin  the start on the zone's clocks, the unit, and the zone
package period

import (
	"cmp"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"
	_ "time/tzdata" // All machines must know a zone, even those without a database of them.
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
	longest  = 366 * day

	wallLayout = "2006-01-02T15:04"
)

// Schedule is a sequence of periods without gaps.
type Schedule struct {
	every time.Duration // It is 0 for a calendar.
	unit  string
	zone  *time.Location
	at    time.Duration
}

// Fixed returns periods of the same length. One of them begins at midnight UTC, on a Monday,
// plus at.
func Fixed(every, at time.Duration) (Schedule, error) {
	switch {
	case every < shortest:
		return Schedule{}, fmt.Errorf("a period of %s is too short, the minimum is %s", brief(every), shortest)
	case every > longest:
		return Schedule{}, fmt.Errorf("a period of %s is too long, the maximum is %s", brief(every), brief(longest))
	case at < 0:
		return Schedule{}, fmt.Errorf("a period cannot begin at %s: give the time since midnight", at)
	}
	return Schedule{every: every, at: at % every}, nil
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
	loaded, err := loadZone(cmp.Or(strings.TrimSpace(zone), "UTC"))
	return Schedule{unit: unit, zone: loaded, at: at}, err
}

func isUnit(text string) bool { return text == Day || text == Week || text == Month }

// loadZone accepts only names that mean the same on every machine.
func loadZone(name string) (*time.Location, error) {
	if strings.EqualFold(name, "local") || name == "localtime" {
		return nil, fmt.Errorf("the zone %q may differ between machines: name one, such as Europe/Berlin", name)
	}
	zone, err := time.LoadLocation(name)
	// The names in the database begin with a capital. Files that only some systems have do not.
	if err != nil || name[0] < 'A' || name[0] > 'Z' || strings.Contains(name, "//") || strings.Contains(name, ".") {
		return nil, fmt.Errorf("the zone %.60q is not known: write it as in the IANA database, such as Europe/Berlin", name)
	}
	return zone, nil
}

// New returns a schedule as people write it: every is a unit, or a duration that may be in days.
func New(every, zone string, at time.Duration) (Schedule, error) {
	if isUnit(every) {
		return Calendar(every, zone, at)
	}
	length, err := parseLength(every)
	if err != nil {
		return Schedule{}, err
	}
	if zone != "" {
		return Schedule{}, fmt.Errorf("periods of %s follow UTC: with a zone, use day, week or month", every)
	}
	return Fixed(length, at)
}

func parseLength(text string) (time.Duration, error) {
	if n, ok := strings.CutSuffix(text, "d"); ok {
		if n, err := strconv.ParseUint(n, 10, 12); err == nil {
			return time.Duration(n) * day, nil
		}
	}
	length, err := time.ParseDuration(text)
	if err != nil {
		return 0, errors.New("write day, week, month, or a time such as 24h, 90m or 7d")
	}
	return length, nil
}

// String describes the schedule for people. Different schedules have different descriptions.
func (s Schedule) String() string {
	text := cmp.Or(s.unit, brief(s.every))
	switch {
	case s.at == 0:
	case s.at < day && s.at%time.Minute == 0:
		text += time.Time{}.Add(s.at).Format(" at 15:04")
	default:
		text += " at " + brief(s.at)
	}
	if s.zone != nil {
		text += " in " + s.zone.String()
	}
	return text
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

// Collides reports whether a job that t's clocks start once in each period had its previous start
// in the period of t, too. That happens when they are put forward, if the schedule follows UTC.
func (s Schedule) Collides(t time.Time) bool {
	var before time.Time
	switch {
	case s.unit == Month:
		if before = t.AddDate(0, -1, 0); before.Day() != t.Day() {
			return false
		}
	case s.unit == Week:
		before = t.AddDate(0, 0, -7)
	case s.unit == Day:
		before = t.AddDate(0, 0, -1)
	case s.every%day == 0:
		before = t.AddDate(0, 0, -int(s.every/day))
	default:
		return false
	}
	return s.At(before).wall.Equal(s.At(t).wall)
}

// Period is one period of a schedule.
type Period struct {
	Schedule Schedule
	wall     time.Time // It is what the clocks show at the start, as a time in UTC.
}

// At returns the period that t lies in. A calendar goes by what the clocks show, as cron does. So
// a time of day is in the period of its date, however the clocks were changed on that day.
func (s Schedule) At(t time.Time) Period {
	if s.zone != nil {
		_, offset := t.In(s.zone).Zone()
		t = t.Add(time.Duration(offset) * time.Second)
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

// Key returns the name of the period.
func (p Period) Key() string {
	s := p.Schedule
	if s.zone == nil {
		return p.wall.Format(time.RFC3339Nano) + "/" + brief(s.every)
	}
	return p.wall.Format(wallLayout) + "/" + s.unit + "/" + s.zone.String()
}

// Parse returns the period that has a key, if there is one.
func Parse(key string) (p Period, ok bool) {
	start, rest, ok := strings.Cut(key, "/")
	if !ok {
		return Period{}, false
	}
	if unit, zone, calendar := strings.Cut(rest, "/"); calendar {
		wall, err := time.Parse(wallLayout, start)
		if err != nil || unit == Week && wall.Weekday() != time.Monday || unit == Month && wall.Day() != 1 {
			return Period{}, false
		}
		s, err := Calendar(unit, zone, wall.Sub(wall.Truncate(day)))
		p = Period{s, wall}
		return p, err == nil && p.Key() == key
	}
	wall, err := time.Parse(time.RFC3339Nano, start)
	every, wrong := time.ParseDuration(rest)
	if err != nil || wrong != nil {
		return Period{}, false
	}
	s, err := Fixed(every, wall.Sub(wall.Truncate(every)))
	p = Period{s, wall.UTC()}
	return p, err == nil && p.Key() == key
}

// Next returns the period after p.
func (p Period) Next() Period {
	switch p.Schedule.unit {
	case Day:
		p.wall = p.wall.AddDate(0, 0, 1)
	case Week:
		p.wall = p.wall.AddDate(0, 0, 7)
	case Month:
		p.wall = p.wall.AddDate(0, 1, 0)
	default:
		p.wall = p.wall.Add(p.Schedule.every)
	}
	return p
}

// Start returns when the period begins. If the clocks skip or repeat that time of day, the result
// may be off by as much as they were changed.
func (p Period) Start() time.Time {
	if p.Schedule.zone == nil {
		return p.wall
	}
	w := p.wall
	return time.Date(w.Year(), w.Month(), w.Day(), w.Hour(), w.Minute(), 0, 0, p.Schedule.zone).UTC()
}

// End returns when the next period begins.
func (p Period) End() time.Time { return p.Next().Start() }

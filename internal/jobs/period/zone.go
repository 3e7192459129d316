package period

import (
	"cmp"
	"fmt"
	"strings"
	"time"
	_ "time/tzdata" // All machines must know a zone, even those without a database of them.
)

// CheckZone returns an error unless a schedule can have the named zone.
func CheckZone(name string) error {
	_, err := loadZone(name)
	return err
}

// loadZone accepts only names that mean the same on every machine. An empty name is UTC.
func loadZone(name string) (*time.Location, error) {
	name = cmp.Or(strings.TrimSpace(name), "UTC")
	if strings.EqualFold(name, "UTC") {
		return time.UTC, nil
	}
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

func offset(t time.Time, zone *time.Location) time.Duration {
	_, seconds := t.In(zone).Zone()
	return time.Duration(seconds) * time.Second
}

// wallTime returns what the clocks of a zone show at t, as a time in UTC.
func wallTime(t time.Time, zone *time.Location) time.Time { return t.Add(offset(t, zone)).UTC() }

// sameClocks reports whether two zones show the same time for a year from t.
func sameClocks(a, b *time.Location, t time.Time) bool {
	if a.String() == b.String() {
		return true
	}
	for end := t.Add(Longest); t.Before(end); t = t.Add(day) {
		if offset(t, a) != offset(t, b) {
			return false
		}
	}
	return true
}

// stretch is a time during which the clocks of a zone are not changed.
type stretch struct {
	begin, end time.Time // Either is zero if there is none.
	offset     time.Duration
	change     time.Duration // by how much the clocks were put forward at begin
}

func stretchAt(t time.Time, zone *time.Location) stretch {
	s := stretch{offset: offset(t, zone)}
	s.begin, s.end = t.In(zone).ZoneBounds()
	if !s.end.IsZero() && !s.end.After(t) { // ZoneBounds can end a leap year one day early.
		s.end = s.end.Add(day)
	}
	if !s.begin.IsZero() {
		s.change = s.offset - offset(s.begin.Add(-1), zone)
	}
	return s
}

// Cron takes a change of the clocks by this much for a correction, not for daylight saving.
const correction = 3 * time.Hour

// catchesUp reports whether a start that the clocks have skipped at the beginning of a stretch takes
// place at that beginning.
func (s Schedule) catchesUp(in stretch) bool {
	return in.change > 0 && (s.cron == nil || !s.cron.wildcard && in.change < correction)
}

// firstStart returns the earliest time in a stretch at which a period may begin. That is after the
// repeated hour if the schedule does not repeat the starts in it.
func (s Schedule) firstStart(in stretch) time.Time {
	repeats := s.every < day
	if s.cron != nil {
		repeats = s.cron.wildcard || -in.change >= correction
	}
	if in.change < 0 && !repeats {
		return in.begin.Add(-in.change)
	}
	return in.begin
}

// seekWall returns the nearest wall time in a direction that the schedule names, which may be wall
// itself.
func (s Schedule) seekWall(wall time.Time, dir direction) time.Time {
	if s.cron != nil {
		found, _ := s.cron.seek(wall, dir) // Cron has checked that the expression fires.
		return found
	}
	if dir == forward {
		wall = wall.Add(s.every - 1)
	}
	return wall.Add(-s.at).Truncate(s.every).Add(s.at)
}

// maxStretches bounds a search for an expression that names only times that the clocks skip.
const maxStretches = 200

// latestStart returns the last start at or before t, by the clocks of the schedule's zone.
func (s Schedule) latestStart(t time.Time) time.Time {
	for range maxStretches {
		in := stretchAt(t, s.zone)
		start := s.seekWall(t.Add(in.offset).UTC(), backward).Add(-in.offset)
		switch {
		case in.begin.IsZero() || !start.Before(s.firstStart(in)):
			return start
		case s.catchesUp(in) && !start.Before(in.begin.Add(-in.change)):
			return in.begin.UTC()
		}
		t = in.begin.Add(-1)
	}
	return t.UTC()
}

// nextStart returns the first start after t, by the clocks of the schedule's zone.
func (s Schedule) nextStart(t time.Time) (_ time.Time, found bool) {
	t = t.Add(1)
	for range maxStretches {
		in := stretchAt(t, s.zone)
		from := t
		if s.catchesUp(in) && t.Equal(in.begin) {
			from = t.Add(-in.change)
		} else if first := s.firstStart(in); first.After(t) {
			from = first
		}
		start := s.seekWall(from.Add(in.offset).UTC(), forward).Add(-in.offset)
		switch {
		case start.Before(t): // The clocks have skipped it.
			return t.UTC(), true
		case in.end.IsZero() || start.Before(in.end):
			return start, true
		}
		t = in.end
	}
	return t.UTC(), false
}

// Optional reports whether a period may pass without a start of its job. That is so for a period
// of less than a day that begins in an hour that the clocks of its zone skip or repeat, because
// schedulers differ in what they start then.
func (p Period) Optional() bool {
	s := p.Schedule
	if s.kind() != zoned || s.every >= day {
		return false
	}
	in := stretchAt(p.start, s.zone)
	if in.change > 0 && p.start.Equal(in.begin) || p.start.Before(in.begin.Add(-in.change)) {
		return true
	}
	return !in.end.IsZero() && !p.start.Before(in.end.Add(offset(in.end, s.zone)-in.offset))
}

// Collides reports whether a job that t's clocks start once in each period may have had its previous
// start in the period of t, too. That can happen only when those clocks or the schedule's are changed.
func (s Schedule) Collides(t time.Time) bool {
	wall := wallTime(t, t.Location())
	var before time.Time
	switch {
	case s.cron != nil:
		return false
	case s.unit == Month:
		if before = wall.AddDate(0, -1, 0); before.Day() != wall.Day() {
			return false
		}
	case s.unit == Week:
		before = wall.Add(-7 * day)
	case s.unit == Day:
		before = wall.Add(-day)
	case s.every%day == 0:
		before = wall.Add(-s.every)
	default: // Schedulers differ in what they start during a change, so every change counts.
		return offset(s.At(t).start.Add(-1), t.Location()) != offset(t, t.Location())
	}
	return s.At(firstShown(before, t.Location())).Same(s.At(t))
}

// firstShown returns when the clocks of a zone first show a wall time, or skip it.
func firstShown(wall time.Time, zone *time.Location) time.Time {
	in := stretchAt(wall.Add(-day), zone)
	for !in.end.IsZero() && !wall.Add(-in.offset).Before(in.end) {
		in = stretchAt(in.end, zone)
		if wall.Add(-in.offset).Before(in.begin) {
			return in.begin
		}
	}
	return wall.Add(-in.offset)
}

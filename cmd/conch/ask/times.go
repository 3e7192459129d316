package ask

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/conchlock/conch/internal/jobs/period"
)

// timeText matches the times that the command and the pages print. Its groups are the date, the hour and minute,
// the seconds, and the zone. All but the second are optional.
var timeText = regexp.MustCompile(`^(?:(.+?)(?:T|,? +))??(?:at )?(\d\d?:\d\d)(?:(:\d\d)(?:\.\d+)?)? *([A-Za-z+-][\w:+-]*)?$`)

// Errors of parseTime. Each continues a sentence that begins with the text.
var (
	errNoTime  = errors.New("is no time: write it as 03:00, 03:00:15, '2027-01-05 03:00' or '2027-01-05 03:00 +01:00'")
	errFuture  = errors.New("is in the future: name an earlier time")
	errSkipped = errors.New("was skipped when the clocks were set forward: name another time, or add an offset from UTC, such as +01:00")
)

// parseTime returns the first and the last instant of the minute or second that a text names. That is in the zone
// of now, unless the text has its own. Without a date or a year, it is the latest such time that has begun. The
// key of a scheduled run names its period.
func parseTime(text string, now time.Time) (from, to time.Time, err error) {
	if p, isKey := period.Parse(text); isKey {
		if p.Start().After(now) {
			return from, to, errFuture
		}
		return p.Start(), p.End().Add(-1), nil
	}

	parts := timeText.FindStringSubmatch(strings.TrimSpace(text))
	if parts == nil {
		return from, to, errNoTime
	}
	date, minute, seconds, zoneName := parts[1], parts[2], parts[3], parts[4]
	clock, err := time.Parse(time.TimeOnly, minute+cmp.Or(seconds, ":00"))
	if err != nil {
		return from, to, errNoTime
	}
	zone, err := parseZone(zoneName, now)
	if err != nil {
		return from, to, err
	}

	length := time.Minute
	if seconds != "" {
		length = time.Second
	}
	now = now.In(zone)
	from, err = latestAt(daysOf(date, now), clock, now)
	return from, from.Add(length - 1), err
}

// daysOf returns the days that a date may mean, the latest first. It returns none if the text is no date.
func daysOf(date string, now time.Time) (days []time.Time) {
	if date == "" {
		today := time.Date(now.Year(), now.Month(), now.Day(), 0, 0, 0, 0, time.UTC)
		return []time.Time{today, today.AddDate(0, 0, -1), today.AddDate(0, 0, -2)} // Yesterday may have skipped the time.
	}

	for _, layout := range []string{time.DateOnly, "Jan 2, 2006"} {
		if day, err := time.Parse(layout, date); err == nil {
			return []time.Time{day}
		}
	}

	for back := range 5 { // February 29 can be four years ago.
		for _, layout := range []string{"2006 01-02", "2006 Jan 2"} {
			if day, err := time.Parse(layout, fmt.Sprintf("%d %s", now.Year()-back, date)); err == nil {
				days = append(days, day)
			}
		}
	}
	return days
}

// latestAt returns when the clocks in the zone of now have last shown a time of day, on one of the days.
func latestAt(days []time.Time, clock, now time.Time) (time.Time, error) {
	problem := errNoTime
	for _, day := range days {
		shown := time.Date(day.Year(), day.Month(), day.Day(), clock.Hour(), clock.Minute(), clock.Second(), 0, time.UTC)
		switch found := instantsOf(shown, now.Location()); {
		case len(found) == 0:
			problem = errSkipped
		case found[0].After(now):
			problem = errFuture
		case len(found) == 1 || found[1].After(now):
			return found[0], nil
		default:
			return time.Time{}, fmt.Errorf("has occurred twice, because the clocks were set back: add %s for the first time (%s), or %s for the second (%s)",
				found[0].Format("-07:00"), found[0].Format("MST"), found[1].Format("-07:00"), found[1].Format("MST"))
		}
	}
	return time.Time{}, problem
}

// instantsOf returns when the clocks of a zone show the same as a time in UTC: never, once or twice, in order.
func instantsOf(shown time.Time, zone *time.Location) (found []time.Time) {
	for _, days := range []int{-1, 1} {
		_, offset := shown.AddDate(0, 0, days).In(zone).Zone()
		t := shown.Add(-time.Duration(offset) * time.Second).In(zone)
		if _, actual := t.Zone(); actual == offset {
			found = append(found, t)
		}
	}
	return slices.CompactFunc(found, time.Time.Equal)
}

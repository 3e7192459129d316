package period

import (
	"errors"
	"math"
	"regexp"
	"strings"
	"time"
)

var errDuration = errors.New("write a duration such as 500ms, 30s, 10m, 2h or 7d, or a number of seconds")

// days splits a duration that begins with days into its sign, the days and the rest.
var days = regexp.MustCompile(`^([+-]?)([0-9.]+)d([0-9.].*)?$`)

// ParseDuration reads a duration that a user has written. It accepts the forms of
// [time.ParseDuration], days of 24 hours as the first unit ("1d12h"), and a number of seconds.
func ParseDuration(text string) (time.Duration, error) {
	if m := days.FindStringSubmatch(text); m != nil {
		return withDays(m[1], m[2], m[3])
	}
	if strings.Trim(text, "+-0123456789.") == "" {
		text += "s"
	}
	d, err := time.ParseDuration(text)
	if err != nil {
		return 0, errDuration
	}
	return d, nil
}

func withDays(sign, count, rest string) (time.Duration, error) {
	hours, err := time.ParseDuration(count + "h")
	if err != nil {
		return 0, errDuration
	}
	var more time.Duration
	if rest != "" {
		more, err = time.ParseDuration(rest)
	}
	if err != nil || hours > (math.MaxInt64-more)/24 {
		return 0, errDuration
	}
	if sign == "-" {
		return -(24*hours + more), nil
	}
	return 24*hours + more, nil
}

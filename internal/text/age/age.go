// Package age writes how long something has lasted, in the form that the commands and the live
// page use.
package age

import (
	"fmt"
	"strings"
	"time"
)

// Exact writes a duration without rounding and without trailing zero units, as in "10m" or "1h30m".
// The stored keys of jobs contain this form, so it must not change.
func Exact(d time.Duration) string {
	text := d.String()
	for _, zero := range []string{"m0s", "h0m"} {
		if strings.HasSuffix(text, zero) {
			text = text[:len(text)-2]
		}
	}
	return text
}

// Format writes a duration roughly, as in "6s", "4m" or "2h5m". A negative one counts as zero.
func Format(d time.Duration) string {
	switch d = max(d, 0); {
	case d < time.Minute:
		return d.Round(time.Second).String()
	case d < time.Hour:
		return fmt.Sprintf("%dm", int(d.Minutes()))
	case d < 48*time.Hour:
		return fmt.Sprintf("%dh%dm", int(d.Hours()), int(d.Minutes())%60)
	}
	return fmt.Sprintf("%dd", int(d.Hours())/24)
}

// Milliseconds writes a short duration, as in "1.25 ms".
func Milliseconds(d time.Duration) string { return fmt.Sprintf("%.2f ms", d.Seconds()*1000) }

// Package age writes how long something has lasted, in the form that the commands and the live
// page use.
package age

import (
	"fmt"
	"time"
)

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

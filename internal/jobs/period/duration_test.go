package period

import (
	"testing"
	"time"
)

func TestParseDuration(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]time.Duration{
		"0": 0, "10": 10 * time.Second, "010": 10 * time.Second, "0.05": 50 * time.Millisecond, "-1": -time.Second,
		"90m": 90 * time.Minute, "1d": day, "1.5d": 36 * time.Hour, "1d12h30m": 36*time.Hour + 30*time.Minute, "-1d1h": -25 * time.Hour,
	} {
		if got, err := ParseDuration(text); got != want || err != nil {
			t.Errorf("%q: %v, %v; want %v", text, got, err, want)
		}
	}
	for _, text := range []string{"", ".", "-", "d", "1d5", "1d-1h", "1h1d", "1,5", "10 s", "1w", "106752d", "106751d24h", "99999999999"} {
		if got, err := ParseDuration(text); err == nil {
			t.Errorf("%q is read as %v", text, got)
		}
	}
}

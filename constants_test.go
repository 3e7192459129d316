package conch

import (
	"testing"
	"time"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/algo/membership"
	"github.com/conchlock/conch/internal/jobs/memo"
	"github.com/conchlock/conch/internal/jobs/period"
)

// The public constants are literals, so that the documentation shows their values. Other packages
// enforce them.
func TestConstants(t *testing.T) {
	for name, pair := range map[string][2]any{
		"MinTTL":       {MinTTL, time.Duration(membership.MinTTL)},
		"MaxTTL":       {MaxTTL, time.Duration(membership.MaxTTL)},
		"MaxNote":      {MaxNote, memo.MaxNote},
		"MaxLabel":     {MaxLabel, algo.MaxLockName},
		"MaxAttempts":  {MaxAttempts, memo.MaxAttempts},
		"DefaultGrace": {DefaultGrace, memo.DefaultGrace},
		"Day":          {Day, Unit(period.Day)},
		"Week":         {Week, Unit(period.Week)},
		"Month":        {Month, Unit(period.Month)},
	} {
		if pair[0] != pair[1] {
			t.Errorf("%s is %v, but %v is in force", name, pair[0], pair[1])
		}
	}
}

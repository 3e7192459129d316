package contacts

import (
	"testing"
	"time"
)

func TestOnlyAMajorityPutsAClockInTheWrong(t *testing.T) {
	for _, c := range []struct {
		ahead []time.Duration
		want  time.Duration
	}{
		{nil, 0},
		{[]time.Duration{0, 9}, 0},
		{[]time.Duration{0, -9}, 0},
		{[]time.Duration{0, 9, 0}, 0},
		{[]time.Duration{9, 0, 8}, 8},
		{[]time.Duration{-9, -7, 0, -8}, -7},
		{[]time.Duration{-9, 9}, 0},
	} {
		if got := median(c.ahead); got != c.want {
			t.Errorf("%v: %v, want %v", c.ahead, got, c.want)
		}
	}
}

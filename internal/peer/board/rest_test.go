package board

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

// stalled is a peer that stands still for a minute during its first look.
type stalled struct {
	*fake
	looked bool
}

func (s *stalled) Look(lock string) Report {
	if !s.looked {
		s.looked = true
		<-time.After(time.Minute)
		s.say()
	}
	return s.fake.Look(lock)
}

// One slow look does not keep back the next report for many times as long.
func TestFollowAfterStall(t *testing.T) {
	for _, lock := range []string{"", "x"} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute+5*time.Second)
			defer cancel()
			reports := 0
			err := Follow(ctx, &stalled{fake: fakes("a")["a"]}, lock, func(Report) error { reports++; return nil })
			if reports != 2 {
				t.Errorf("lock %q: %d reports within 5 s after the stall, and then %v", lock, reports, err)
			}
		})
	}
}

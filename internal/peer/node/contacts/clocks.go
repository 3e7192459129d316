package contacts

import (
	"slices"
	"time"
)

// ClockAhead returns by how much this machine's wall clock is ahead of the cluster's, which is the
// median of the connected voters' clocks. Locks never depend on it; the schedules of jobs do.
//
// It waits for the links' mutexes, so it does most of its work outside a turn.
func (all Peers) ClockAhead() time.Duration {
	s := all.s
	if s.cfg.ClockAhead == nil {
		return 0
	}

	voters, _ := s.agreement.Public().Voters()
	var ahead []time.Duration
	for _, voter := range voters {
		if voter == s.env.Setup.Self {
			ahead = append(ahead, 0)
		} else if d, known := s.cfg.ClockAhead(voter); known {
			ahead = append(ahead, d)
		}
	}
	return median(ahead)
}

// median returns the median of a list, or 0 if it is empty. Of all values between the middle two it
// returns the one closest to 0, so that only a majority can put a clock in the wrong.
func median(list []time.Duration) time.Duration {
	if len(list) == 0 {
		return 0
	}
	slices.Sort(list)
	return min(max(0, list[(len(list)-1)/2]), list[len(list)/2])
}

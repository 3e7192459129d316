package command

import (
	"testing"
	"time"
)

func TestLongLeaseLeavesTheWholeKillAfter(t *testing.T) {
	const lease = 5 * time.Minute
	for killAfter, want := range map[time.Duration]time.Duration{5 * time.Second: 5 * time.Second, lease / 3: lease / 3, time.Hour: lease / 3} {
		w, now := watch{killAfter: killAfter, ttl: lease, long: true}, time.Now()
		deadline := now.Add(lease - time.Second)
		_, term := w.look(now, deadline, false)
		if o, kill := w.look(term, deadline, false); o != finish || kill.Sub(term) != want || !kill.Before(deadline) {
			t.Errorf("--kill-after %s: SIGKILL comes %s after SIGTERM, and %s before the deadline", killAfter, kill.Sub(term), deadline.Sub(kill))
		}
	}
}

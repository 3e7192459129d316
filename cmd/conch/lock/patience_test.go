package lock

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch/view"
)

func TestSlowVotersAreReported(t *testing.T) {
	ours, theirs := view.Lock{Holder: &view.Holder{}}, view.Lock{Holder: &view.Holder{Peer: "b"}}
	for name, c := range map[string]struct {
		terminal bool
		next     view.Lock
		want     time.Duration // 0 for no warning
	}{
		"at a terminal":                {true, ours, 2 * time.Second},
		"under cron":                   {false, ours, 45 * time.Second},
		"the lock is lost":             {false, view.Lock{Blocked: "no majority"}, 45 * time.Second},
		"another machine runs the job": {false, theirs, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			start, got := time.Now(), time.Duration(0)
			progress, end := warnIfSlow(func(string) { got = time.Since(start) }, c.terminal)
			defer end()
			progress(0, ours)
			<-time.After(time.Second)
			progress(0, c.next)
			<-time.After(time.Hour)
			if synctest.Wait(); got != c.want {
				t.Errorf("%s: the warning came after %s, want %s", name, got, c.want)
			}
		})
	}
}

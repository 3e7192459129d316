package statedir

import (
	"os"
	"testing"
	"testing/synctest"
	"time"
)

func TestWaitingEndsWithItsPeer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, reasons := Dir{Path: t.TempDir()}, make(chan string)
		want := func(reason string) {
			t.Helper()
			if synctest.Wait(); d.Waiting() != reason {
				t.Errorf("got %q, want %q", d.Waiting(), reason)
			}
		}
		go d.ShowWaiting(reasons)
		want("")
		reasons <- "first"
		reasons <- "second"
		<-time.After(time.Minute)
		want("second")

		crash := time.Now().Add(-time.Minute)
		if err := os.Chtimes(d.waitingPath(), crash, crash); err != nil {
			t.Error(err)
		}
		want("")
		reasons <- "third"
		want("third")
		close(reasons)
		want("")
	})
}

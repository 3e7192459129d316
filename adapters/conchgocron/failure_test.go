package conchgocron_test

import (
	"context"
	"errors"
	"log"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/adapters/conchgocron"
	"github.com/conchlock/conch/conchtest"
)

// This test is not parallel, because it reads the log of the process.
func TestFailedTaskIsLoggedAndNotRepeated(t *testing.T) {
	var logged strings.Builder
	defer log.SetOutput(log.Writer())
	log.SetOutput(&logged)

	var runs atomic.Int32
	fail := func(context.Context, conch.Token) error {
		runs.Add(1)
		return errors.New("no such table")
	}
	synctest.Test(t, func(t *testing.T) {
		cluster := conchtest.NewInvited(t, 3)
		for _, peer := range []string{"a", "b", "c"} {
			mutex := cluster.Peer(peer).Mutex("report")
			start(t, now(), conchgocron.Task(mutex, fail, conch.Every(time.Hour, 0), conch.WithLease(5*time.Minute)))
		}
		time.Sleep(time.Minute)
	})

	if runs.Load() != 1 {
		t.Errorf("the job has run %d times", runs.Load())
	}
	text := logged.String()
	if strings.Count(text, "no such table") != 1 || strings.Count(text, "conch.WithAttempts") != 2 {
		t.Errorf("the log lacks the error, or the advice to the other schedulers:\n%s", text)
	}
}

package lock

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/client"
	"github.com/conchlock/conch/cmd/conch/exit"
)

func TestStartThatFailsAfterTheWaitKeepsItsCause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := lockOptions{began: time.Now(), wait: 10 * time.Second, codeNotAcquired: exit.NotAcquired}
		noRecord := &conch.LockError{Lock: "x", Err: errors.Join(conch.ErrNoRecord, client.ErrPeerFailed)}

		calls := 0
		err := o.await(func(bool) error {
			calls++
			if time.Since(o.began) >= o.wait {
				return conch.ErrNotAcquired
			}
			<-time.After(6 * time.Second)
			return noRecord
		})
		if calls != 2 || !errors.Is(err, conch.ErrNotAcquired) {
			t.Fatalf("after %d calls: %v", calls, err)
		}

		text := o.notAcquired(t.Context(), "x", err).Error()
		if !strings.Contains(text, conch.ErrNoRecord.Error()) {
			t.Errorf("the message is %q", text)
		}
	})
}

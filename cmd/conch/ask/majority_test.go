package ask

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/conchtest"
)

func TestForceNamesTheMissingMajority(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := conchtest.NewInvited(t, 3)
		if err := c.Peer("a").Mutex("x").Reservation("build").Acquire(t.Context(), time.Hour); err != nil {
			t.Fatal(err)
		}
		c.Cut("a")
		<-time.After(time.Minute)
		o := steerOptions{lock: "x"}
		o.request = conch.Request{By: "me", Reason: "it hangs"}
		_, err := o.forceUnlock(t.Context(), c.Client("a"))
		if !errors.Is(err, exit.ErrStopped) || !strings.Contains(err.Error(), "needs a majority") {
			t.Errorf("got %v, want a timeout that names the majority", err)
		}
	})
}

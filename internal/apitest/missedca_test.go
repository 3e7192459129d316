package apitest

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/conchtest"
	"github.com/conchlock/conch/internal/sys/env"
)

func TestMemberThatHasMissedANewCAStartsAtANewAddress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := conchtest.NewInvited(t, 4, func(cfg *conch.Config) { cfg.NoVote = cfg.Name == "d" })
		c.Crash("c")
		c.Stop("c")
		<-time.After(3 * conch.DefaultTTL)
		if _, err := c.Peer("a").Remove(t.Context(), conch.Removal{Name: "d", Compromised: true}, conch.Request{By: "test"}); err != nil {
			t.Fatal(err)
		}
		c.Crash("d")
		w := env.Open(c)
		p, err := w.JoinOn(t.Context(), "c", conch.Config{Name: "c", Advertise: w.Move("c")})
		if err == nil {
			err = p.Close()
		}
		if err != nil {
			t.Fatal(err)
		}
	})
}

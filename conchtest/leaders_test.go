package conchtest_test

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/conchtest"
)

// Views tell leaders and candidates from other holders, also after the hold has moved.
func TestViewsMarkLeaders(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := conchtest.New(t, 3)
		ctx, resign := context.WithCancel(t.Context())
		var candidates sync.WaitGroup
		defer candidates.Wait()
		defer resign()
		for _, at := range []conch.Locks{c.Client("a"), c.Peer("b")} {
			candidates.Go(func() {
				_ = at.Mutex("service").Lead(ctx, func(ctx context.Context, _ *conch.Hold) error { <-ctx.Done(); return nil })
			})
			<-time.After(10 * time.Second)
		}
		if _, err := c.Peer("b").Mutex("plain").Lock(ctx); err != nil {
			t.Fatal(err)
		}
		check := func(when string) {
			v, err := c.Client("c").Look(ctx, "")
			if err != nil {
				t.Fatal(err)
			}
			l := v.Lock("service")
			if l.Holder == nil || l.Holder.Peer != "a" || !l.Holder.Leads || len(l.Waiters) != 1 || !l.Waiters[0].Leads || v.Lock("plain").Holder.Leads {
				t.Errorf("%s: %+v, held by %+v", when, v, l.Holder)
			}
		}
		check("at first")
		c.Stop("a")
		c.Restart("a")
		<-time.After(10 * time.Second)
		check("after a restart")
	})
}

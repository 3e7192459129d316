package client_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/conchtest"
	"github.com/conchlock/conch/internal/sys/env"
	"github.com/conchlock/conch/internal/testkit/longtest"
)

// A peer that stops cleanly under short, contended holds makes nobody wait for a lease. The lock
// may be on its way to the peer, or a ticket to a client that is about to unlock.
func TestStopUnderRequests(t *testing.T) {
	for seed := range longtest.Rounds[uint64](20, 200, 1000) {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { stopUnderRequests(t, rand.New(rand.NewPCG(seed, 0))) })
		})
	}
}

func stopUnderRequests(t *testing.T, random *rand.Rand) {
	cluster := conchtest.New(t, 3, func(c *conch.Config) { c.TTL = 30 * time.Second })
	world, toClients := env.Open(cluster), time.Duration(random.IntN(30))*time.Millisecond
	world.Delay(time.Millisecond, 20*time.Millisecond)
	world.DelayClients(func(string) time.Duration { return toClients })

	serving, stop := context.WithCancel(t.Context())
	var replicas sync.WaitGroup
	for _, peers := range []string{"a,b,c", "b,c,a", "c,a,b"} {
		x, lasts := cluster.Client(peers).Mutex("x"), time.Duration(random.IntN(150))*time.Millisecond
		work := func(context.Context, conch.Token) error {
			<-time.After(lasts)
			return nil
		}
		replicas.Go(func() {
			for serving.Err() == nil {
				if err := x.Do(t.Context(), work, conch.WithWait(15*time.Second)); err != nil {
					t.Errorf("at %s, with holds of %s: %v", peers, lasts, err)
					return
				}
			}
		})
	}

	<-time.After(time.Duration(300+random.IntN(300)) * time.Millisecond)
	cluster.Stop("a")
	<-time.After(300 * time.Millisecond)
	stop()
	replicas.Wait()
}

// The round trip that a stopping peer allows for some requests does not shorten the time for which its other
// holds survive the restart.
func TestBusyStopLeavesWholeLease(t *testing.T) {
	const ttl = 30 * time.Second
	const whole = ttl*5/6 - ttl/60 // A lease is renewed after a sixth, and the hold ends a little early.
	for name, delayStop := range map[string]func(context.Context, conch.Locks){
		"waiter":   func(ctx context.Context, at conch.Locks) { go func() { _, _ = at.Mutex("x").Lock(ctx) }() },
		"new hold": func(ctx context.Context, at conch.Locks) { must(at.Mutex("y").Lock(ctx)) },
	} {
		for held := ttl; held < ttl+ttl/6; held += ttl / 30 {
			t.Run(fmt.Sprint(name, " after ", held), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					cluster := conchtest.New(t, 3, func(c *conch.Config) { c.TTL = ttl })
					hold := must(cluster.Client("a").Mutex("x").Lock(t.Context()))
					<-time.After(held)
					delayStop(t.Context(), cluster.Client("a"))
					<-time.After(100 * time.Millisecond)

					cluster.Stop("a")
					stopped := time.Now()
					<-hold.Context().Done()
					if left := time.Since(stopped); left < whole {
						t.Errorf("the hold ends %s after the stop", left)
					}
				})
			})
		}
	}
}

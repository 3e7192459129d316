package client_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/client"
	"github.com/conchlock/conch/conchtest"
	"github.com/conchlock/conch/internal/sys/env"
	"github.com/conchlock/conch/internal/testkit/longtest"
)

const (
	// rollingTTL is so long that a wait for a lease cannot be mistaken for any other.
	rollingTTL = 30 * time.Second
	// stall is a wait that only a lease explains.
	stall = 3 * time.Second
)

// Peers that are restarted one after another make nobody wait for a lease, whatever the pace.
func TestRollingRestartUnderRequests(t *testing.T) {
	for _, load := range rollingLoads() {
		for seed := range longtest.Rounds[uint64](1, 10, 200) {
			t.Run(fmt.Sprint(load.name, "/seed=", seed), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) { load.roll(t, rand.New(rand.NewPCG(seed, 0))) })
			})
		}
	}
}

// rollingLoad is what three replicas do, again and again.
type rollingLoad struct {
	name     string
	names    int           // among which a request chooses
	longest  time.Duration // of the holds; those of 50 ms or more get a ticket
	embedded bool          // The replicas are the peers themselves.
	eager    bool
	reads    bool // Two of three requests share the lock.
	notes    bool // Each hold writes the note.
	leads    bool // The replicas are candidates, and each leader steps down soon.
	leases   bool // The holds are long leases.
	guests   bool // The replicas use three more peers, which have no vote, and are restarted too.
	five     bool // There are five voters, instead of three.
	options  []conch.Option
}

func rollingLoads() []rollingLoad {
	const short, long = 20 * time.Millisecond, 200 * time.Millisecond
	return []rollingLoad{
		{name: "short", names: 1, longest: short},
		{name: "tickets", names: 1, longest: long},
		{name: "eager", names: 2, longest: short, eager: true},
		{name: "many", names: 12, longest: short},
		{name: "rare", names: 150, longest: time.Millisecond, embedded: true},
		{name: "embedded", names: 2, longest: short, embedded: true},
		{name: "readers", names: 1, longest: short, reads: true},
		{name: "slow-readers", names: 1, longest: long, reads: true},
		{name: "readers-of-several", names: 4, longest: long, reads: true},
		{name: "embedded-readers", names: 3, longest: short, reads: true, embedded: true},
		{name: "impatient", names: 2, longest: long / 2, options: []conch.Option{conch.WithWait(60 * time.Millisecond)}},
		{name: "notes", names: 2, longest: long / 2, notes: true},
		{name: "leaders", names: 1, longest: 500 * time.Millisecond, leads: true},
		{name: "leases", names: 2, longest: long / 2, leases: true, options: []conch.Option{conch.WithLease(2 * time.Minute)}},
		{name: "guests", names: 2, longest: long / 2, guests: true},
		{name: "guest-readers", names: 3, longest: long, guests: true, reads: true},
		{name: "embedded-guests", names: 2, longest: short, guests: true, embedded: true},
		{name: "five", names: 1, longest: long, five: true},
	}
}

// found returns the cluster, the peers of each replica, and the order of the restarts.
func (l rollingLoad) found(t *testing.T) (cluster *conchtest.Cluster, replicas []string, restarts string) {
	t.Helper()
	long := func(c *conch.Config) { c.TTL = rollingTTL }
	atVoters := []string{"a,b,c", "b,c,a", "c,a,b"}

	switch {
	case l.guests:
		threeVoters := func(c *conch.Config) { c.Voters = []string{"a", "b", "c"} }
		return conchtest.New(t, 6, long, threeVoters), []string{"d,e,f", "e,f,d", "f,d,e"}, "a d b e c f"
	case l.five:
		return conchtest.New(t, 5, long), atVoters, "a b c d e"
	case l.leases:
		// A cluster's first reservation waits for a change of its configuration.
		cluster = conchtest.NewInvited(t, 3, long)
		unlock(t, must(cluster.Peer("a").Mutex("first").Lock(t.Context(), l.options...)))
		<-time.After(3 * rollingTTL)
		return cluster, atVoters, "a b c a"
	}
	return conchtest.New(t, 3, long), atVoters, "a b c a"
}

// roll restarts the peers while the replicas work.
func (l rollingLoad) roll(t *testing.T, random *rand.Rand) {
	t.Helper()
	cluster, replicas, restarts := l.found(t)
	stop := l.start(t, cluster, replicas, random)

	// Some peers are down for longer than a request may wait, so that a stale vote shows.
	for name := range strings.FieldsSeq(restarts) {
		<-time.After(time.Duration(random.IntN(600)) * time.Millisecond)
		cluster.Stop(name)
		<-time.After([]time.Duration{0, time.Second, stall + time.Second}[random.IntN(3)])
		cluster.Restart(name)
		cluster.Settle()
	}
	<-time.After(time.Second)
	stop()
}

// start slows the network down, and lets the replicas work until stop is called.
func (l rollingLoad) start(t *testing.T, cluster *conchtest.Cluster, replicas []string, random *rand.Rand) (stop func()) {
	t.Helper()
	world, toClients := env.Open(cluster), time.Duration(random.IntN(30))*time.Millisecond
	world.Delay(time.Millisecond, 20*time.Millisecond)
	world.DelayClients(func(string) time.Duration { return toClients })

	serving, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	for _, peers := range replicas {
		at := func() conch.Locks { return cluster.Peer(peers[:1]) }
		if !l.embedded {
			remote := cluster.Client(peers, func(c *client.Config) { c.Eager = l.eager })
			at = func() conch.Locks { return remote }
		}
		own := rand.New(rand.NewPCG(random.Uint64(), 0))
		running.Go(func() { l.serve(serving, t, at, own) })
	}

	return func() {
		cancel()
		running.Wait()
	}
}

// serve takes locks until serving ends, and reports the first request that stalls or fails.
func (l rollingLoad) serve(serving context.Context, t *testing.T, at func() conch.Locks, random *rand.Rand) {
	t.Helper()
	for serving.Err() == nil {
		name, began := fmt.Sprint("x", random.IntN(l.names)), time.Now()
		waited, err := l.request(context.WithoutCancel(serving), at(), name, random)

		switch {
		case waited > stall:
			t.Errorf("a request for %s has waited for %s from %s", name, waited, began.Format("04:05.000"))
			return
		case l.embedded && errors.Is(err, conch.ErrClosed):
			<-time.After(20 * time.Millisecond)
		case err != nil && !errors.Is(err, conch.ErrNotAcquired):
			t.Errorf("a request for %s from %s has failed: %v", name, began.Format("04:05.000"), err)
			return
		}
	}
}

// request holds a lock once, and returns how long it has waited for it.
func (l rollingLoad) request(ctx context.Context, at conch.Locks, name string, random *rand.Rand) (waited time.Duration, err error) {
	lasts, began := time.Duration(random.Int64N(int64(l.longest))), time.Now()
	work := func(ctx context.Context, hold *conch.Hold) error {
		waited = time.Since(began)
		<-time.After(lasts)
		if l.notes {
			return hold.SetNote(ctx, []byte(began.String()))
		}
		return nil
	}

	x := at.Mutex(name)
	if l.reads && random.IntN(3) > 0 {
		x = at.RWMutex(name).RLocker()
	}
	do := x.DoHold
	if l.leads {
		do = x.Lead
	}

	err = do(ctx, work, l.options...)
	if errors.Is(err, conch.ErrNotAcquired) && random.IntN(4) == 0 {
		err = do(ctx, work) // A request that gives up would not notice a stall.
	}
	return waited, err
}

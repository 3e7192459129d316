package wholestack

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/client"
	"github.com/conchlock/conch/conchtest"
	"github.com/conchlock/conch/internal/env"
	"github.com/conchlock/conch/internal/testkit/longtest"
	"github.com/conchlock/conch/internal/virtual"
)

const (
	firstTTL   = 2 * time.Second
	longestTTL = 4 * time.Second // The operator never sets a longer one.
	episodes   = 4
)

func TestWholeStack(t *testing.T) {
	playSeeds(t, longtest.Pick(4, 40, 3000), false, "rollback")
}

func TestInvitedStack(t *testing.T) {
	playSeeds(t, longtest.Pick(1, 12, 1000), true, "join", "rejoin", "automatic replacement")
}

// playSeeds plays runs, and checks that they have judged all the usual things and some further ones.
func playSeeds(t *testing.T, seeds int, invited bool, further ...string) {
	var mu sync.Mutex
	played, total := 0, make(map[string]int)
	t.Cleanup(func() {
		t.Log(total)
		if played < seeds || !longtest.Wanted() {
			return
		}
		for _, what := range append(further, "hold", "note", "job", "job list", "backup", "ready peer", "survival", "wipe", "change") {
			if total[what] == 0 {
				t.Errorf("no run has judged a %s", what)
			}
		}
	})
	for seed := range seeds {
		t.Run(fmt.Sprintf("seed=%d", seed), func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				r := newRun(t, uint64(seed), invited)
				r.play()
				r.journal.report(t)
				mu.Lock()
				defer mu.Unlock()
				played++
				for what, n := range r.journal.counts {
					total[what] += n
				}
			})
		})
	}
}

// run is one cluster with its programs and its operator.
type run struct {
	*journal
	rng     *rand.Rand
	cluster *conchtest.Cluster
	world   *virtual.World
	names   []string
	clients []*client.Client
	managed bool
	gentle  bool // Only one peer fails at a time, so no client may lose a hold.
	holds   *holds
	records *records

	// These are set if machines join by invitation.
	invitation string // reusable
	wanted     int    // voters
}

func newRun(t *testing.T, seed uint64, invited bool) *run {
	r := &run{journal: newJournal(), rng: rand.New(rand.NewPCG(seed, 1)), managed: invited || seed%2 == 1, gentle: seed/2%4 == 1}
	r.holds, r.records = newHolds(r.journal), newRecords(r.journal)
	peers := 3 + r.rng.IntN(3)
	r.names = slices.Sorted(maps.Keys(virtual.Peers(peers)))
	voters := r.names[:3]
	if r.rng.IntN(4) == 0 {
		voters = r.names
	}
	if invited {
		r.foundCluster(t, peers)
	} else {
		r.cluster = conchtest.New(t, peers, func(c *conch.Config) { c.Managed, c.TTL, c.Voters = r.managed, firstTTL, voters })
	}
	r.world = env.Open(r.cluster)
	delay := 16 * time.Millisecond >> r.rng.IntN(4)
	r.world.Delay(delay/4, delay)
	r.logf("peers %v, voters %v, managed %v, gentle %v, delay up to %v", r.names, r.voters(), r.managed, r.gentle, delay)
	for i := range 2 {
		order := slices.Clone(r.names)
		r.rng.Shuffle(len(order), func(i, j int) { order[i], order[j] = order[j], order[i] })
		eager := r.gentle || r.rng.IntN(2) == 0
		r.clients = append(r.clients, r.cluster.Client(strings.Join(order, ","), func(c *client.Config) { c.Eager = eager }))
		r.logf("client%d uses %v, eager %v", i, order, eager)
	}
	return r
}

// invited reports whether machines join the cluster by invitation.
func (r *run) invited() bool { return r.wanted > 0 }

// play lets the programs work while the operator breaks and repairs the cluster.
func (r *run) play() {
	ctx, stop := context.WithCancel(context.Background())
	var working sync.WaitGroup
	programs := r.programs()
	for _, p := range programs {
		working.Go(func() { p.work(ctx) })
	}
	o := newOperator(r)
	for range episodes {
		if o.episode(); r.failed() {
			break
		}
	}
	stop()
	working.Wait()
	if r.failed() {
		return
	}
	for _, p := range programs {
		working.Go(p.finish)
	}
	working.Wait()
}

// fork returns a source of random numbers for another goroutine.
func (r *run) fork() *rand.Rand { return rand.New(rand.NewPCG(r.rng.Uint64(), 2)) }

// pick returns a random element of a list.
func pick[T any](rng *rand.Rand, list []T) T { return list[rng.IntN(len(list))] }

// upTo draws a duration. Short ones are likelier, so that races occur as well as timeouts.
func upTo(rng *rand.Rand, longest time.Duration) time.Duration {
	return time.Duration(1 + rng.Int64N(int64(longest>>rng.IntN(6))))
}

// pause lets virtual time pass. It returns false if ctx ends first.
func pause(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-ctx.Done():
		return false
	}
}

// within calls f with a context that ends after d.
func within(d time.Duration, f func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(context.Background(), d)
	defer cancel()
	return f(ctx)
}

// eventually calls f until it succeeds or a minute has passed, and returns its last error.
func eventually(f func(context.Context) error) error {
	return within(time.Minute, func(ctx context.Context) error {
		for {
			if err := f(ctx); err == nil || !pause(ctx, firstTTL/4) {
				return err
			}
		}
	})
}

// request identifies the test in audit logs.
func request() conch.Request { return conch.Request{By: "test", Reason: "test"} }

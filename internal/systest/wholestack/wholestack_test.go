package wholestack

import (
	"context"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"runtime/debug"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/conchtest"
	"github.com/conchlock/conch/internal/sys/env"
	"github.com/conchlock/conch/internal/testkit/longtest"
	"github.com/conchlock/conch/internal/virtual"
)

const (
	firstTTL   = 2 * time.Second
	longestTTL = 4 * time.Second // The operator never sets a longer one.
	episodes   = 4
)

func TestWholeStack(t *testing.T) {
	playSeeds(t, seeds(longtest.Rounds(2, 32, 100), 371), ordinary(false), append(reachedWithLists(), reachedEverywhere()...))
}

func TestInvitedStack(t *testing.T) {
	playSeeds(t, seeds(longtest.Rounds(1, 12, 40), 107, 924), ordinary(true), append(reachedByInvitation(), reachedEverywhere()...))
}

// seeds returns the first n seeds. Above the quick level, it adds those that have failed before.
func seeds(n int, failed ...int) (list []int) {
	for seed := range n {
		list = append(list, seed)
	}
	for _, seed := range failed {
		if seed >= n && longtest.Wanted() {
			list = append(list, seed)
		}
	}
	return list
}

// TestMain trades memory for time: the runs make much garbage, and keep little.
func TestMain(m *testing.M) {
	debug.SetGCPercent(400)
	m.Run()
}

// scenario starts the cluster of a seed, and returns the function that plays its run.
type scenario func(t *testing.T, seed uint64) (r *run, play func())

// ordinary returns the scenario without reservations.
func ordinary(invited bool) scenario {
	return func(t *testing.T, seed uint64) (*run, func()) {
		r := newRun(t, seed, invited)
		return r, r.play
	}
}

// playSeeds plays runs, and checks that they have reached the required mechanisms.
func playSeeds(t *testing.T, seeds []int, start scenario, required []string) {
	parent, reached := t, newCoverage()
	t.Cleanup(func() {
		if reached.log(t); reached.played == len(seeds) && longtest.Wanted() {
			reached.require(t, required)
		}
	})
	for _, seed := range seeds {
		t.Run(fmt.Sprintf("seed=%d", seed), func(t *testing.T) {
			t.Parallel()
			if parent.Failed() && flag.Lookup("test.failfast").Value.String() == "true" {
				t.Skip("another seed has failed") // By itself, -failfast does not stop parallel tests.
			}
			defer func() { // A goroutine that is left behind would end all other runs.
				if stuck := recover(); stuck != nil {
					t.Error(stuck)
				}
			}()
			synctest.Test(t, func(t *testing.T) {
				r, play := start(t, uint64(seed))
				defer r.journal.report(t)
				play()
				reached.add(r)
			})
		})
	}
}

// run is one cluster with its programs and its operator.
type run struct {
	*journal
	seed     uint64
	rng      *rand.Rand
	cluster  *conchtest.Cluster
	world    *virtual.World
	names    []string
	clients  []remote
	wires    *wires
	tracer   *tracer
	started  int // programs
	managed  bool
	gentle   bool // Only one peer fails at a time, so no client may lose a hold.
	uplink   int  // in bits a second, or 0 without a limit
	holds    *holds
	records  *records
	attempts *attempts

	// These are set if machines join by invitation.
	invitation string // reusable
	wanted     int    // voters
}

func newRun(t *testing.T, seed uint64, invited bool) *run {
	r := &run{journal: newJournal(), seed: seed, rng: rand.New(rand.NewPCG(seed, 1)), managed: invited || seed%2 == 1, gentle: seed/2%4 == 1}
	r.holds, r.records, r.tracer = newHolds(r.journal), newRecords(r.journal), newTracer()
	peers := 3 + r.rng.IntN(3)
	r.names = slices.Sorted(maps.Keys(virtual.Peers(peers)))
	voters := r.names[:3]
	if r.rng.IntN(4) == 0 {
		voters = r.names
	}
	if invited {
		r.foundCluster(t)
	} else {
		r.cluster = conchtest.New(t, peers, r.observe, func(c *conch.Config) { c.Managed, c.TTL, c.Voters = r.managed, firstTTL, voters })
	}
	r.connect()
	return r
}

// connect slows down the network of a new cluster, and adds the clients.
func (r *run) connect() {
	r.world = env.Open(r.cluster)
	delay := 16 * time.Millisecond >> r.rng.IntN(4)
	r.world.Delay(delay/4, delay)
	r.logf("peers %v, voters %v, managed %v, gentle %v, delay up to %v", r.names, r.voters(), r.managed, r.gentle, delay)
	r.attempts = newAttempts(r.journal, 1+r.rng.IntN(3))
	r.wires = newWires(r.fork())
	r.world.DelayClients(r.wires.delay)
	r.addClient(shuffled(r.rng, r.names)...)
	r.addClient(shuffled(r.rng, r.names)...)
}

// observe lets the tracer follow a peer.
func (r *run) observe(c *conch.Config) { c.Observer = observer{r.tracer, c.Name} }

// invited reports whether machines join the cluster by invitation.
func (r *run) invited() bool { return r.wanted > 0 }

// play lets the programs work while the operator breaks and repairs the cluster.
func (r *run) play() {
	ctx, stop := context.WithCancel(context.Background())
	var working sync.WaitGroup
	defer working.Wait()
	defer stop() // Package conchtest may end this goroutine with Fatal.
	programs := r.programs()
	for _, p := range programs {
		working.Go(func() { p.work(ctx) })
	}
	o := newOperator(r)
	defer o.leave()
	for i := uint64(0); i < episodes && !r.failed(); i++ {
		switch {
		case !r.invited() || i != r.seed%3:
			o.episode()
		case r.gentle || r.seed%4 == 1:
			o.moveEpisode()
		default:
			o.copyEpisode()
		}
	}
	stop()
	working.Wait()
	if r.failed() {
		return
	}

	r.limitUplinks(0) // The programs take turns, and each makes a backup in its turn.
	for _, p := range programs {
		working.Go(p.finish)
	}
	working.Wait()
}

// fork returns a source of random numbers for another goroutine.
func (r *run) fork() *rand.Rand { return rand.New(rand.NewPCG(r.rng.Uint64(), 2)) }

// pick returns a random element of a list.
func pick[T any](rng *rand.Rand, list []T) T { return list[rng.IntN(len(list))] }

// shuffled returns a copy of a list in random order.
func shuffled(rng *rand.Rand, list []string) []string {
	list = slices.Clone(list)
	rng.Shuffle(len(list), func(i, j int) { list[i], list[j] = list[j], list[i] })
	return list
}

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

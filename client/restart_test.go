package client_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/conchtest"
	"github.com/conchlock/conch/internal/sys/env"
	"github.com/conchlock/conch/internal/testkit/longtest"
)

func unlock(t *testing.T, hold *conch.Hold) {
	t.Helper()
	if err := hold.Unlock(); err != nil {
		t.Fatal(err)
	}
}

// A stop takes a round trip, and waits only briefly for a peer that does not answer.
func TestStopIsBounded(t *testing.T) {
	for _, ttl := range []time.Duration{5 * time.Second, time.Minute} {
		for silent, limit := range map[bool]time.Duration{false: 100 * time.Millisecond, true: 1600 * time.Millisecond} {
			synctest.Test(t, func(t *testing.T) {
				cluster := conchtest.New(t, 3, func(c *conch.Config) { c.TTL = ttl })
				env.Open(cluster).Delay(10*time.Millisecond, 10*time.Millisecond)
				if silent {
					env.Open(cluster).CutOneWay("a", "c", true)
					env.Open(cluster).CutOneWay("c", "a", true)
				}

				began := time.Now()
				cluster.Stop("a")
				if took := time.Since(began); took > limit {
					t.Errorf("with a TTL of %s, the stop takes %s; c is silent: %t", ttl, took, silent)
				}
			})
		}
	}
}

// A hold moves at one restart, and is released during the next. The voter that has missed that RELEASE
// must accept it from a peer that is not the carrier (rules 45 and 65).
func TestReleaseOfMovedHoldIsRepeated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster := conchtest.New(t, 4, func(c *conch.Config) { c.TTL, c.Voters = 30*time.Second, []string{"a", "b", "c"} })
		hold := must(cluster.Client("a,d").Mutex("x").Lock(t.Context()))
		<-time.After(time.Second)
		cluster.Restart("a")
		cluster.Settle()
		<-time.After(6 * time.Second)

		cluster.Stop("c")
		unlock(t, hold)
		cluster.Restart("c")
		cluster.Settle()
		<-time.After(time.Second)

		cluster.Stop("b")
		began := time.Now()
		unlock(t, must(cluster.Peer("a").Mutex("x").Lock(t.Context())))
		if waited := time.Since(began); waited > stall {
			t.Errorf("the request has waited for %s", waited)
		}
	})
}

// A voter stops with its vote for a request that then gives up. The voter must learn of that end when it
// is back, because the candidate may be gone by the time that the vote is needed (rule 65).
func TestCancelReachesRestartedVoter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster := conchtest.New(t, 4, func(c *conch.Config) { c.TTL, c.Voters = 30*time.Second, []string{"a", "b", "c"} })
		world := env.Open(cluster)

		// The request of d reaches only c, and cannot win.
		world.CutOneWay("d", "a", true)
		world.CutOneWay("d", "b", true)
		ctx, giveUp := context.WithCancel(t.Context())
		ended := make(chan error)
		go func() {
			_, err := cluster.Peer("d").Mutex("x").Lock(ctx)
			ended <- err
		}()
		synctest.Wait()

		cluster.Stop("c")
		giveUp()
		if err := <-ended; !errors.Is(err, context.Canceled) {
			t.Fatalf("the request of d ends with %v, want its cancellation", err)
		}
		cluster.Restart("c")
		<-time.After(time.Second)

		cluster.Stop("d")
		cluster.Stop("b")
		began := time.Now()
		unlock(t, must(cluster.Peer("a").Mutex("x").Lock(t.Context())))
		if waited := time.Since(began); waited > stall {
			t.Errorf("the request has waited for %s", waited)
		}
	})
}

// A stopping peer vouches for a reader that has left, even if it lets go a reader of another lock with
// the same number. Locks that are first used at the same time begin with the same number.
func TestFarewellTellsLocksApart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster := conchtest.New(t, 3, func(c *conch.Config) { c.TTL = 30 * time.Second })
		remote := cluster.Client("a,b")
		moves := must(remote.RWMutex("x").RLock(t.Context()))
		defer moves.Unlock()
		<-time.After(time.Second) // It gets its ticket.

		leaves := must(remote.RWMutex("y").RLock(t.Context()))
		unlock(t, must(cluster.Peer("b").RWMutex("y").RLock(t.Context()))) // The token of y goes to b.
		unlock(t, leaves)
		if moves.Token() != leaves.Token() {
			t.Fatalf("the tokens are %d and %d, want the same", moves.Token(), leaves.Token())
		}

		cluster.Restart("a")
		cluster.Settle()
		began := time.Now()
		unlock(t, must(cluster.Peer("b").RWMutex("y").Lock(t.Context())))
		if waited := time.Since(began); waited > stall {
			t.Errorf("the writer has waited for %s", waited)
		}
	})
}

// A voter whose VOTE has not named a reader must not let that reader stay (rule 31). That also holds
// if the reader's STAY arrives while the voter stops. The stop is tried at many moments, so that one
// of them crosses a STAY.
func TestStoppingVoterLetsNoReaderBesideAWriter(t *testing.T) {
	for pause := time.Duration(0); pause < 5*time.Second; pause += 100 * time.Millisecond {
		t.Run(fmt.Sprint(pause), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { restartBetweenReaderAndWriter(t, pause) })
		})
	}
}

func restartBetweenReaderAndWriter(t *testing.T, pause time.Duration) {
	const ttl = 30 * time.Second
	cluster := conchtest.New(t, 3, func(c *conch.Config) { c.TTL = ttl })
	world := env.Open(cluster)
	world.Delay(100*time.Millisecond, 100*time.Millisecond)
	<-time.After(time.Second)

	// The reader enters with the votes of a and c. Then a is alone.
	world.SetCut("a", "b", true)
	cluster.Settle()
	reader, err := cluster.Client("a").RWMutex("x").RLocker().Lock(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer reader.Unlock()
	leaseEnds := time.After(ttl)
	world.SetCut("a", "c", true)
	<-time.After(10 * time.Second)

	// The writer gets the vote of b, and waits for that of c.
	ctx, cancel := context.WithTimeout(t.Context(), ttl)
	defer cancel()
	done := make(chan struct{})
	go func() {
		defer close(done)
		writer, err := cluster.Peer("c").RWMutex("x").Lock(ctx)
		if err != nil {
			return
		}
		defer writer.Unlock()
		<-time.After(5 * time.Second)
		if reader.Context().Err() == nil && writer.Context().Err() == nil {
			t.Errorf("overlap: a reader with token %d and a writer with token %d are inside together", reader.Token(), writer.Token())
		}
	}()
	<-time.After(time.Second)

	// The partition changes sides, and b is restarted in good order.
	world.SetCut("b", "c", true)
	world.SetCut("a", "b", false)
	<-time.After(3*time.Second + pause)
	cluster.Restart("b")

	// When the reader's first lease is over, b reaches both.
	<-leaseEnds
	world.SetCut("b", "c", false)
	<-done
}

// A vote that stays with an ended term shows only when its voter is needed. So after many quick restarts
// of peers whose locks are contested, each pair of voters must grant every lock at once.
func TestQuickRestartsLeaveNoStaleVote(t *testing.T) {
	for seed := range longtest.Rounds[uint64](1, 10, 200) {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { restartQuickly(t, rand.New(rand.NewPCG(seed, 0))) })
		})
	}
}

func restartQuickly(t *testing.T, random *rand.Rand) {
	load := rollingLoad{names: 30, longest: time.Millisecond, embedded: true}
	cluster, replicas, _ := load.found(t)
	stop := load.start(t, cluster, replicas, random)
	for name := range strings.FieldsSeq(strings.Repeat("a b c ", 10)) {
		<-time.After(time.Duration(random.IntN(300)) * time.Millisecond)
		cluster.Restart(name)
		cluster.Settle()
	}
	stop()

	for _, pair := range [][2]string{{"a", "b"}, {"b", "c"}, {"c", "a"}} {
		away, asks := pair[0], pair[1]
		cluster.Stop(away)
		for i := range load.names {
			hold, err := cluster.Peer(asks).Mutex(fmt.Sprint("x", i)).Lock(t.Context(), conch.WithWait(stall))
			if err != nil {
				t.Fatalf("without %s: %v", away, err)
			}
			unlock(t, hold)
		}
		cluster.Restart(away)
		cluster.Settle()
	}
}

package client_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/client"
	"github.com/conchlock/conch/client/internal/line"
	"github.com/conchlock/conch/conchtest"
	"github.com/conchlock/conch/internal/server/session"
	"github.com/conchlock/conch/internal/testkit/longtest"
	"github.com/conchlock/conch/view"
)

// tooMany callers do not fit into a session.
const tooMany = session.MaxRequests + 76

const _ = uint(line.Places-session.MaxRequests) + uint(session.MaxRequests-line.Places) // They are equal.

// alike runs a test with the embedded peer a, and with a client of that peer.
func alike(t *testing.T, test func(*testing.T, *conchtest.Cluster, conch.Locks)) {
	t.Helper()
	for _, kind := range []string{"peer", "client"} {
		t.Run(kind, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				cluster := conchtest.NewInvited(t, 3)
				var locks conch.Locks = cluster.Peer("a")
				if kind == "client" {
					locks = cluster.Client("a")
				}
				test(t, cluster, locks)
			})
		})
	}
}

// callers calls f in n goroutines, each when the one before it is blocked. The function that it returns
// waits for them, and returns the first error.
func callers(n int, f func(i int) error) (wait func() error) {
	var all sync.WaitGroup
	errs := make([]error, n)
	for i := range n {
		all.Go(func() { errs[i] = f(i) })
		synctest.Wait()
	}
	return func() error {
		all.Wait()
		if i := slices.IndexFunc(errs, func(err error) bool { return err != nil }); i >= 0 {
			return fmt.Errorf("caller %d: %w", i, errs[i])
		}
		return nil
	}
}

// failsWith returns an error unless a call has failed with the wanted one.
func failsWith(want, got error) error {
	if !errors.Is(got, want) {
		return fmt.Errorf("got %v, want %v", got, want)
	}
	return nil
}

func nothing(context.Context, conch.Token) error { return nil }

// othersWork checks that a free lock, a job and a lead need no time.
func othersWork(t *testing.T, locks conch.Locks) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	check(locks.Mutex("free").Do(ctx, nothing))
	check(must(locks.Mutex("free").TryLock(ctx)).Unlock())
	check(locks.Mutex("job").Do(ctx, nothing, conch.Once("today")))
	check(locks.Lead(ctx, "lead", func(context.Context, *conch.Hold) error { return nil }))
}

// entries records the order in which callers enter.
type entries struct {
	mu    sync.Mutex
	order []int
}

func (e *entries) of(caller int) func(context.Context, conch.Token) error {
	return func(context.Context, conch.Token) error {
		e.mu.Lock()
		defer e.mu.Unlock()
		e.order = append(e.order, caller)
		return nil
	}
}

func (e *entries) want(t *testing.T, count int) {
	t.Helper()
	for i := 1; i < len(e.order); i++ {
		if e.order[i] < e.order[i-1] {
			t.Fatalf("caller %d has entered before caller %d", e.order[i-1], e.order[i])
		}
	}
	if len(e.order) != count {
		t.Errorf("%d callers have entered, want %d", len(e.order), count)
	}
}

// waitersAt counts the waiters that a peer knows.
func waitersAt(t *testing.T, peer *conch.Peer, lock string) int {
	v := must(peer.Look(t.Context(), lock))
	l := v.Lock(lock)
	return len(l.Waiters) + l.More
}

func TestBusyLockKeepsOrder(t *testing.T) {
	crowd := longtest.Pick(2000, 20000, 20000)
	alike(t, func(t *testing.T, cluster *conchtest.Cluster, locks conch.Locks) {
		busy := locks.Mutex("busy")
		first := must(busy.Lock(t.Context()))
		var entered entries
		wait := callers(crowd, func(i int) error { return busy.Do(t.Context(), entered.of(i)) })
		<-time.After(time.Minute)

		othersWork(t, locks)
		_, err := busy.TryLock(t.Context())
		check(failsWith(conch.ErrTaken, err))

		// A caller at another peer does not wait for them all.
		rival := waiter(t, cluster.Peer("b").Mutex("busy"))
		<-time.After(time.Second)
		check(first.Unlock())
		hold := <-rival
		if len(entered.order) > 1 {
			t.Errorf("the rival has waited for %d callers", len(entered.order))
		}
		check(hold.Unlock())

		check(wait())
		entered.want(t, crowd)
	})
}

// When much room becomes free at once, the line fills it, and keeps its order on the way to the peer.
func TestLineFillsRoomInOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster := conchtest.New(t, 3)
		c, peer := cluster.Client("a"), cluster.Peer("a")
		first := must(peer.Mutex("busy").Lock(t.Context()))
		must(peer.Mutex("other").Lock(t.Context()))
		ctx, cancel := context.WithCancel(t.Context())
		others := callers(line.Crowd, func(int) error { return failsWith(context.Canceled, c.Mutex("other").Do(ctx, nothing)) })
		var entered entries
		wait := callers(600, func(i int) error { return c.Mutex("busy").Do(t.Context(), entered.of(i)) })
		if n := waitersAt(t, peer, "busy"); n != 1 {
			t.Errorf("a crowded client has sent %d requests", n)
		}

		cancel()
		check(others())
		synctest.Wait()
		if n := waitersAt(t, peer, "busy"); n != line.Crowd {
			t.Errorf("the client has sent %d requests", n)
		}
		check(first.Unlock())
		check(wait())
		entered.want(t, 600)
	})
}

// Each holder cancels a caller whose turn comes with its own Unlock. The line goes on without that caller.
func TestCancelledAtTurn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const crowd = 3 * line.Crowd
		busy := conchtest.New(t, 3).Client("a").Mutex("busy")
		first := must(busy.Lock(t.Context()))
		var entered entries
		var cancels [crowd]context.CancelFunc
		wait := callers(crowd, func(i int) error {
			var ctx context.Context
			ctx, cancels[i] = context.WithCancel(t.Context())
			hold, err := busy.Lock(ctx)
			if err != nil {
				return failsWith(context.Canceled, err)
			}
			check(entered.of(i)(ctx, 0))
			if victim := line.Crowd + 2*i; victim < crowd {
				defer cancels[victim]()
			}
			return hold.Unlock()
		})

		check(first.Unlock())
		check(wait())
		entered.want(t, crowd-line.Crowd)
	})
}

func TestManyBusyLocks(t *testing.T) {
	alike(t, func(t *testing.T, _ *conchtest.Cluster, locks conch.Locks) {
		ctx, cancel := context.WithCancel(t.Context())
		wait := callers(3000, func(i int) error {
			if _, err := locks.Mutex(fmt.Sprint("busy", i/30)).Lock(ctx); i%30 > 0 {
				return failsWith(context.Canceled, err)
			}
			return nil
		})
		othersWork(t, locks)
		cancel()
		check(wait())
	})
}

// A semaphore with more slots than line.Crowd fills them all.
func TestBusySemaphore(t *testing.T) {
	longtest.Skip(t)
	alike(t, func(t *testing.T, _ *conchtest.Cluster, locks conch.Locks) {
		var inside atomic.Int64
		leave := make(chan struct{})
		wait := callers(tooMany, func(int) error {
			return locks.Semaphore("slots", 600).Locker(1).Do(t.Context(), func(context.Context, conch.Token) error {
				inside.Add(1)
				<-leave
				return nil
			})
		})
		<-time.After(time.Second)
		if inside.Load() != 600 {
			t.Errorf("%d are inside", inside.Load())
		}
		othersWork(t, locks)
		close(leave)
		check(wait())
	})
}

// A caller far back in the queue hears of each holder, and its error says that it has waited for the lock.
func TestLastCaller(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := conchtest.New(t, 3).Client("a")
		busy := c.Mutex("busy")
		first := must(busy.Lock(t.Context(), conch.WithLabel("first")))
		second := waiter(t, busy.With(conch.WithLabel("second")))
		synctest.Wait()
		wait := callers(tooMany, func(int) error { return busy.Do(t.Context(), nothing) })

		time.AfterFunc(time.Second, func() { check(first.Unlock()) })
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
		defer cancel()
		var holders []string
		_, err := busy.Lock(ctx, conch.WithProgress(func(_ int, l view.Lock) {
			if l.Holder != nil {
				holders = append(holders, l.Holder.Label)
			}
		}))
		if holders = slices.Compact(holders); !slices.Equal(holders, []string{"first", "second"}) {
			t.Errorf("the caller has heard of the holders %q", holders)
		}
		const want = `conch: lock "busy": context deadline exceeded (waits for the lock behind other callers in this program)`
		if !errors.Is(err, context.DeadlineExceeded) || err.Error() != want {
			t.Errorf("got %v", err)
		}

		check((<-second).Unlock())
		check(wait())
	})
}

// Readers in line do not overtake a writer, and the writer does not overtake them.
func TestWriterAmongReaders(t *testing.T) {
	alike(t, func(t *testing.T, _ *conchtest.Cluster, locks conch.Locks) {
		const writer = 700
		rw := locks.RWMutex("config")
		first := must(rw.Lock(t.Context()))
		var entered entries
		wait := callers(tooMany, func(i int) error {
			if i == writer {
				return locks.Mutex("config").Do(t.Context(), entered.of(0))
			}
			return rw.RLocker().Do(t.Context(), entered.of(max(-1, min(i-writer, 1))))
		})
		othersWork(t, locks)
		check(first.Unlock())
		check(wait())
		entered.want(t, tooMany)
	})
}

// A reader that asks again behind writers fails with its reason, wherever those writers wait.
func TestNestedReaderInCrowd(t *testing.T) {
	alike(t, func(t *testing.T, _ *conchtest.Cluster, locks conch.Locks) {
		rw := locks.RWMutex("config")
		outer := must(rw.RLock(t.Context()))
		wait := callers(tooMany, func(int) error { return locks.Mutex("config").Do(t.Context(), nothing) })

		ctx, cancel := context.WithTimeout(outer.Context(), time.Second)
		defer cancel()
		_, err := rw.RLock(ctx)
		check(failsWith(conch.ErrSelfDeadlock, err))
		_, err = rw.Lock(ctx)
		check(failsWith(conch.ErrSelfDeadlock, err))

		check(outer.Unlock())
		check(wait())
	})
}

// A long lease is renewed and released although the callers that wait for it fill their line.
func TestLongLeaseOfBusyLock(t *testing.T) {
	longtest.Skip(t)
	synctest.Test(t, func(t *testing.T) {
		c := conchtest.NewInvited(t, 3).Client("a")
		const lease = 4 * conch.DefaultTTL
		busy := c.Mutex("busy").With(conch.WithLease(lease))
		first := must(busy.Lock(t.Context()))
		var entered entries
		wait := callers(tooMany, func(i int) error { return busy.Do(t.Context(), entered.of(i)) })

		<-time.After(lease + time.Second)
		if err := context.Cause(first.Context()); err != nil {
			t.Fatal(err)
		}
		othersWork(t, c)
		check(first.Unlock())
		check(wait())
		entered.want(t, tooMany)
	})
}

// The owner of a detached lock does not stand behind those who wait for its end, and its own steps may
// be a crowd, too.
func TestOwnerOfBusyLock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := conchtest.NewInvited(t, 3).Client("a")
		busy := c.Mutex("busy")
		owner := busy.Reservation("owner")
		check(owner.Acquire(t.Context(), time.Hour))
		wait := callers(tooMany, func(int) error { return busy.Do(t.Context(), nothing) })

		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		check(owner.Acquire(ctx, time.Hour))
		check(owner.Renew(ctx, time.Hour))
		step := must(busy.Lock(ctx, conch.WithOwner("owner")))
		steps := callers(600, func(int) error { return busy.Do(ctx, nothing, conch.WithOwner("owner")) })
		othersWork(t, c)
		check(step.Unlock())
		check(steps())
		must(owner.Release(ctx))
		check(wait())
	})
}

// Callers of LockAll wait in line for one lock while they hold another.
func TestLockAllInCrowd(t *testing.T) {
	longtest.Skip(t)
	alike(t, func(t *testing.T, _ *conchtest.Cluster, locks conch.Locks) {
		last := must(locks.Mutex("c").Lock(t.Context()))
		sets := [][2]string{{"a", "b"}, {"c", "b"}, {"c", "a"}, {"c", "c"}}
		wait := callers(2*tooMany, func(i int) error {
			names := sets[i%len(sets)]
			both, err := conch.LockAll(t.Context(), locks.Mutex(names[0]), locks.Mutex(names[1]))
			if err != nil {
				return err
			}
			return both.Unlock()
		})
		othersWork(t, locks)
		check(last.Unlock())
		check(wait())
	})
}

// The requests that have piled up, for one lock or for many, do not take the places of holds that move.
func TestWaitersCostNoHold(t *testing.T) {
	for _, locks := range []int{1, tooMany} {
		for _, restart := range []bool{false, true} {
			inNetwork(t, fmt.Sprintf("locks=%d,restart=%t", locks, restart), func(t *testing.T, n *network) {
				for i := range locks {
					must(n.Peer("c").Mutex(fmt.Sprint("busy", i)).Lock(t.Context()))
				}
				c := n.Client(map[bool]string{false: "a,b", true: "a"}[restart])
				holds := make([]*conch.Hold, 200)
				for i := range holds {
					holds[i] = must(c.Mutex(fmt.Sprint("own", i)).Lock(t.Context()))
				}
				<-time.After(time.Second)

				n.CutClient(c)
				n.Crash("a")
				for i := range 2 * tooMany {
					waiter(t, c.Mutex(fmt.Sprint("busy", i%locks)))
				}
				if restart {
					n.Restart("a")
				}
				<-time.After(time.Second)
				n.HealClient(c)

				<-time.After(2 * ttl)
				for _, hold := range holds {
					check(context.Cause(hold.Context()))
				}
			})
		}
	}
}

// The callers in line wait out an outage. One that gives up meanwhile learns that no peer answers.
func TestLineInOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster := conchtest.New(t, 3)
		busy := cluster.Client("a").Mutex("busy")
		first := must(cluster.Peer("b").Mutex("busy").Lock(t.Context()))
		wait := callers(tooMany, func(int) error { return busy.Do(t.Context(), nothing) })

		cluster.Crash("a")
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		check(failsWith(client.ErrNoPeer, busy.Do(ctx, nothing)))
		cluster.Restart("a")
		check(first.Unlock())
		check(wait())
	})
}

func TestCloseEndsLine(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster := conchtest.New(t, 3)
		must(cluster.Peer("b").Mutex("busy").Lock(t.Context()))
		c := cluster.Client("a")
		busy := c.Mutex("busy").With(conch.WithProgress(func(int, view.Lock) {}))
		wait := callers(tooMany, func(int) error { return failsWith(conch.ErrClosed, busy.Do(t.Context(), nothing)) })
		<-time.After(time.Second)
		check(c.Close())
		check(wait())
	})
}

// However many callers want progress, a handoff costs a bounded number of reports. Each caller still
// learns of the latest holder.
func TestProgressOfCrowd(t *testing.T) {
	longtest.Skip(t)
	alike(t, func(t *testing.T, _ *conchtest.Cluster, locks conch.Locks) {
		const crowd, handoffs = 600, 20
		var reports atomic.Int64
		var heard [crowd]atomic.Uint64
		ctx, cancel := context.WithCancel(t.Context())
		holds := make(chan *conch.Hold, 1)
		wait := callers(crowd, func(i int) error {
			hold, err := locks.Mutex("busy").Lock(ctx, conch.WithProgress(func(_ int, l view.Lock) {
				reports.Add(1)
				if l.Holder != nil {
					heard[i].Store(l.Holder.Token)
				}
			}))
			if err != nil {
				return failsWith(context.Canceled, err)
			}
			holds <- hold
			return nil
		})

		for range handoffs {
			<-time.After(100 * time.Millisecond)
			check((<-holds).Unlock())
		}
		// A caller has a first report in line, and one at the peer. Both places allow 100 more in a second.
		if most := int64(2*crowd + 2*100*handoffs/10); reports.Load() > most {
			t.Errorf("%d reports, want at most %d", reports.Load(), most)
		}

		<-time.After(10 * time.Second)
		token := uint64((<-holds).Token())
		for i := handoffs + 1; i < crowd; i++ {
			if heard[i].Load() != token {
				t.Fatalf("caller %d has last heard of token %d, and not of %d", i, heard[i].Load(), token)
			}
		}
		cancel()
		check(wait())
	})
}

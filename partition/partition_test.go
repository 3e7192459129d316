package partition_test

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/client"
	"github.com/conchlock/conch/conchtest"
	"github.com/conchlock/conch/internal/testkit/longtest"
	"github.com/conchlock/conch/partition"
)

func idle(ctx context.Context, _ int, _ *conch.Hold) error {
	<-ctx.Done()
	return nil
}

// runFor runs a replica of "orders" for some time, and returns the result of Run.
func (s *service) runFor(length time.Duration, locks conch.Locks, work partition.Func) error {
	ctx, cancel := context.WithTimeout(s.Context(), length)
	defer cancel()
	return partition.Run(ctx, locks, "orders", s.n, work, partition.WithErrorHandler(s.record))
}

func TestReplicasComeAndGo(t *testing.T) {
	withService(t, 3, 16, func(s *service) {
		first := s.client("a")
		s.expectMoves("the start", time.Second, 16, 16)
		s.client("b")
		s.client("c")
		s.embedded("b")
		s.expect(settle)

		s.client("a")
		s.expectMoves("a fifth replica", settle, 3, 3)
		share := s.share(first)
		s.stop(first)
		s.expectMoves("the leader's stop", time.Second, share, share)
		if errs := s.reported(); len(errs) > 0 {
			s.Errorf("got the errors %v without a fault", errs)
		}
	})
}

func TestEmbeddedReplicaHandsOverAtOnce(t *testing.T) {
	withService(t, 4, 4, func(s *service) {
		s.stopping = 0
		s.client("a")
		s.expect(time.Second)
		r := s.embedded("d")
		s.expect(3 * time.Second)
		s.stop(r)
		s.expectMoves("a stop", time.Second, 2, 2)
	})
}

func TestStandbyTakesOver(t *testing.T) {
	withService(t, 3, 1, func(s *service) {
		first := s.client("a")
		s.expect(time.Second)
		s.client("b")
		s.client("c")
		s.expectMoves("a standby", settle, 0, 0)
		s.kill(first)
		s.expectMoves("a crash", ttl*3/2+time.Second, 1, 1)
	})
}

func TestNumberOfPartitionsChanges(t *testing.T) {
	withService(t, 3, 4, func(s *service) {
		old := []*replica{s.client("a"), s.embedded("b")}
		s.expect(3 * time.Second)

		s.n = 6
		for _, r := range old {
			s.client("c")
			time.Sleep(3 * time.Second)
			if shares, sum := s.shares(); sum != 4 {
				s.Fatalf("the shares are %v, want the 4 old partitions", shares)
			}
			s.stop(r)
		}
		s.expect(4 * time.Second)

		errs := s.reported()
		if len(errs) != 2 || !errors.Is(errs[0], conch.ErrLimit) {
			s.Errorf("got %v, want each new replica to say once that it waits", errs)
		}
	})
}

// A program that has copied the example of an earlier release is a reader of the members' lock.
func TestWaitsForReadersOfMembers(t *testing.T) {
	withService(t, 3, 4, func(s *service) {
		reader, err := s.cluster.Client("a").RWMutex("orders/members").RLock(s.Context())
		if err != nil {
			s.Fatal(err)
		}
		s.client("b")
		time.Sleep(5 * time.Second)
		if _, sum := s.shares(); sum > 0 {
			s.Errorf("%d partitions have begun beside the reader", sum)
		}

		if err := reader.Unlock(); err != nil {
			s.Fatal(err)
		}
		s.expect(2 * time.Second)
	})
}

func TestSpellingOfNameMakesNoDifference(t *testing.T) {
	withService(t, 3, 1, func(s *service) {
		ctx, cancel := context.WithTimeout(s.Context(), time.Second)
		defer cancel()
		var lock string
		err := partition.Run(ctx, s.cluster.Peer("a"), " orders ", 1, func(ctx context.Context, p int, hold *conch.Hold) error {
			lock = hold.Lock()
			return idle(ctx, p, hold)
		})
		if err != nil || lock != "orders/0" {
			s.Errorf("got %v and the lock %q, want orders/0", err, lock)
		}
	})
}

func TestFailedFunctionIsCalledAgain(t *testing.T) {
	// From the function, ErrClosed must not end Run.
	for _, failure := range []error{conch.ErrClosed, context.Canceled, nil} {
		t.Run(fmt.Sprint(failure), func(t *testing.T) {
			withService(t, 3, 1, func(s *service) {
				began := time.Now()
				var seconds []int
				err := s.runFor(30*time.Second, s.cluster.Peer("a"), func(context.Context, int, *conch.Hold) error {
					seconds = append(seconds, int(time.Since(began).Seconds()))
					return failure
				})
				if want := []int{0, 1, 3, 7, 15, 25}; err != nil || !slices.Equal(seconds, want) {
					s.Errorf("got %v and calls at %v seconds, want calls at %v", err, seconds, want)
				}

				errs := s.reported()
				if len(errs) != len(seconds) || !strings.Contains(errs[0].Error(), "partition 0") || (failure != nil && !errors.Is(errs[0], failure)) {
					s.Errorf("got the errors %v, want one for each call", errs)
				}
			})
		})
	}
}

func TestErrorWhileStoppingIsReported(t *testing.T) {
	withService(t, 3, 4, func(s *service) {
		errFlush := errors.New("cannot flush")
		err := s.runFor(time.Second, s.cluster.Peer("a"), func(ctx context.Context, p int, _ *conch.Hold) error {
			<-ctx.Done()
			return []error{errFlush, errors.Join(ctx.Err(), errFlush), fmt.Errorf("poll: %w", ctx.Err()), errors.Join(ctx.Err())}[p]
		})
		errs := s.reported()
		if err != nil || len(errs) != 2 || !errors.Is(errs[0], errFlush) || !errors.Is(errs[1], errFlush) {
			s.Errorf("got %v and the errors %v, want two failures to flush", err, errs)
		}
	})
}

func TestEndedHoldsAreTakenAgain(t *testing.T) {
	withService(t, 3, 2, func(s *service) {
		s.client("a")
		s.expect(time.Second)
		for lock, moves := range map[string]int{"orders/1": 1, "orders/members": 2, "orders/active": 2, "orders/plan": 0} {
			if _, err := s.cluster.Peer("b").EndAnyHold(s.Context(), lock, conch.Request{By: "test", Reason: "test"}); err != nil {
				s.Fatal(err)
			}
			s.expectMoves("the end of "+lock, 5*time.Second, moves, moves)
		}
		if errs := s.reported(); len(errs) != 3 || slices.ContainsFunc(errs, func(err error) bool { return !errors.Is(err, conch.ErrLost) }) {
			s.Errorf("got %v, want three lost holds", errs)
		}
	})
}

func TestWrongNoteIsReplaced(t *testing.T) {
	withService(t, 3, 4, func(s *service) {
		operator, by := s.cluster.Client("a"), conch.Request{By: "test"}
		if err := operator.SetNote(s.Context(), "orders/plan", 0, []byte("\xff{"), by); err != nil {
			s.Fatal(err)
		}
		s.client("b")
		s.expect(time.Second)
		if errs := s.reported(); len(errs) == 0 || !strings.Contains(errs[0].Error(), "not a plan") {
			s.Errorf("got %v, want a warning about the note", errs)
		}

		// The same happens while the replicas are running.
		leader, err := operator.Leader(s.Context(), "orders/plan")
		if err != nil {
			s.Fatal(err)
		}
		if err := operator.SetNote(s.Context(), "orders/plan", conch.Token(leader.Token), []byte("hello"), by); err != nil {
			s.Fatal(err)
		}
		s.expectMoves("a wrong note", ttl, 0, 0)
		if again, err := operator.Leader(s.Context(), "orders/plan"); err != nil || again.Note != leader.Note {
			s.Errorf("got the note %q and %v, want %q", again.Note, err, leader.Note)
		}
	})
}

func TestWrongArguments(t *testing.T) {
	withService(t, 3, 1, func(s *service) {
		for _, c := range []struct {
			name string
			n    int
			work partition.Func
			want string
		}{
			{"orders", 0, idle, "1 to 1024"},
			{"orders", partition.MaxPartitions + 1, idle, "1 to 1024"},
			{"orders", 1, nil, "nil"},
			{"", 1, idle, "name"},
			{" ", 1, idle, "1 to 192 bytes"},
			{strings.Repeat("x", 193), 1, idle, "1 to 192 bytes"},
			{"a\x00b", 1, idle, "cannot be printed"},
		} {
			ctx, cancel := context.WithTimeout(s.Context(), time.Millisecond)
			err := partition.Run(ctx, s.cluster.Peer("a"), c.name, c.n, c.work)
			cancel()
			if err == nil || !strings.Contains(err.Error(), c.want) {
				s.Errorf("%q with %d partitions: got %v, want an error with %q", c.name, c.n, err, c.want)
			}
		}
	})
}

func TestTooManyReplicas(t *testing.T) {
	withService(t, 3, 1, func(s *service) {
		var last *conch.Hold
		for range partition.MaxReplicas {
			hold, err := s.cluster.Peer("a").Semaphore("orders/members", 1000).Acquire(s.Context(), 1)
			if err != nil {
				s.Fatal(err)
			}
			defer hold.Unlock()
			last = hold
		}
		if err := s.runFor(time.Second, s.cluster.Client("b"), idle); !errors.Is(err, partition.ErrTooManyReplicas) {
			s.Errorf("got %v, want ErrTooManyReplicas", err)
		}

		if err := last.Unlock(); err != nil {
			s.Fatal(err)
		}
		if err := s.runFor(time.Second, s.cluster.Client("b"), idle); err != nil {
			s.Errorf("got %v for the last replica within the limit", err)
		}
	})
}

func TestFullSessionIsReportedUntilAnotherReplicaComes(t *testing.T) {
	longtest.Skip(t)
	withService(t, 3, partition.MaxPartitions, func(s *service) {
		s.client("a")
		time.Sleep(2 * time.Second)
		_, sum := s.shares()
		if errs := s.reported(); sum < 1000 || len(errs) == 0 || !errors.Is(errs[0], client.ErrTooMany) {
			s.Errorf("got %d partitions and the errors %v, want at least 1000 and ErrTooMany", sum, errs)
		}
		s.client("b")
		s.expect(settle)
	})
}

func TestCloseEndsRun(t *testing.T) {
	withService(t, 3, 2, func(s *service) {
		for _, locks := range []conch.Locks{s.cluster.Client("a"), s.cluster.Peer("b")} {
			closed := make(chan error)
			time.AfterFunc(time.Second, func() { closed <- locks.Close() })
			if err := s.runFor(ttl, locks, idle); !errors.Is(err, conch.ErrClosed) {
				s.Errorf("got %v, want ErrClosed", err)
			}
			if err := <-closed; err != nil {
				s.Error(err)
			}
		}
	})
}

func TestGoexitEndsRun(t *testing.T) {
	withService(t, 3, 2, func(s *service) {
		var stopped atomic.Bool
		err := s.runFor(ttl, s.cluster.Peer("a"), func(ctx context.Context, p int, hold *conch.Hold) error {
			if p == 0 {
				time.Sleep(time.Second)
				runtime.Goexit()
			}
			defer stopped.Store(true)
			return idle(ctx, p, hold)
		})
		if err == nil || !stopped.Load() {
			s.Errorf("got %v, want an error after the other partition has stopped", err)
		}
	})
}

func TestClassicAlgorithmIsRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster := conchtest.New(t, 2, func(c *conch.Config) { c.Algorithm = "lamport" })
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if err := partition.Run(ctx, cluster.Peer("a"), "orders", 2, idle); !errors.Is(err, conch.ErrNotShared) {
			t.Errorf("got %v, want ErrNotShared", err)
		}
	})
}

package conch_test

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/conchtest"
)

// These tests run the functions of the examples, which docs/go.md shows as recipes.

// schema is a database whose steps take three minutes each, which is longer than the recipe's lease.
type schema struct {
	t         *testing.T
	taken     atomic.Int32
	migrating atomic.Bool
}

// start runs the recipe for a replica whose version needs so many steps.
func (s *schema) start(locks conch.Locks, needed int32) {
	upToDate := func(context.Context) bool { return s.taken.Load() >= needed }
	err := migrateAtStart(s.t.Context(), locks, upToDate, func(ctx context.Context, _ conch.Token) error {
		if s.migrating.Swap(true) {
			s.t.Error("two migrations run at once")
		}
		defer s.migrating.Store(false)

		for !upToDate(ctx) {
			select {
			case <-ctx.Done():
				return context.Cause(ctx)
			case <-time.After(3 * time.Minute):
				s.taken.Add(1)
			}
		}
		return nil
	})
	if taken := s.taken.Load(); err != nil || taken < needed {
		s.t.Errorf("a replica goes on after %d of %d steps, with %v", taken, needed, err)
	}
}

func TestRecipeMigration(t *testing.T) {
	t.Parallel()
	for name, run := range map[string]func(*testing.T, *conchtest.Cluster, *schema){
		"two versions take turns": func(t *testing.T, cluster *conchtest.Cluster, db *schema) {
			var replicas sync.WaitGroup
			for _, name := range []string{"a", "b", "c"} {
				older, newer := cluster.Client(name), cluster.Client(name)
				replicas.Go(func() { db.start(older, 1) })
				replicas.Go(func() { db.start(newer, 2) })
			}
			replicas.Wait()
			if taken := db.taken.Load(); taken != 2 {
				t.Errorf("%d steps were taken, want 2", taken)
			}
		},
		"a recreated database is migrated again": func(_ *testing.T, cluster *conchtest.Cluster, db *schema) {
			db.start(cluster.Client("a"), 1)
			db.taken.Store(0)
			db.start(cluster.Client("a"), 1)
		},
		"a failed migration runs again": func(t *testing.T, cluster *conchtest.Cluster, db *schema) {
			broken := errors.New("no such table")
			err := migrateAtStart(t.Context(), cluster.Client("a"),
				func(context.Context) bool { return false },
				func(context.Context, conch.Token) error { return broken })
			if !errors.Is(err, broken) {
				t.Errorf("a failed migration returns %v", err)
			}
			db.start(cluster.Client("b"), 1)
		},
		"a migration outlasts an outage": func(_ *testing.T, cluster *conchtest.Cluster, db *schema) {
			time.AfterFunc(time.Minute, func() { cluster.Cut("a") })
			time.AfterFunc(time.Minute+90*time.Second, func() { cluster.Heal() })
			db.start(cluster.Client("a"), 1)
		},
		"an up-to-date replica needs no peer": func(_ *testing.T, cluster *conchtest.Cluster, db *schema) {
			locks := cluster.Client("a")
			cluster.Crash("a")
			db.taken.Store(2)
			db.start(locks, 1)
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) { run(t, conchtest.NewInvited(t, 3), &schema{t: t}) })
		})
	}
}

func TestRecipeLeader(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := conchtest.New(t, 3)
		ctx, stop := context.WithTimeout(t.Context(), time.Minute)
		var replicas sync.WaitGroup
		defer replicas.Wait()
		defer stop()

		var working atomic.Int32
		leaders := make(chan string, 2)
		for _, name := range []string{"a", "b"} {
			locks := cluster.Client(name)
			replicas.Go(func() {
				err := lead(ctx, locks, name, func(ctx context.Context, _ conch.Token) error {
					if working.Add(1) != 1 {
						t.Error("two leaders work at once")
					}
					defer working.Add(-1)
					leaders <- name
					<-ctx.Done()
					return ctx.Err()
				})
				if ctx.Err() == nil {
					t.Errorf("%s is no longer a candidate: %v", name, err)
				}
			})
		}

		first := <-leaders
		cluster.Cut(first)
		second := <-leaders
		leader, err := cluster.Peer("c").Leader(ctx, "scheduler")
		if err != nil || second == first || leader.Note != second {
			t.Errorf("%s follows %s, and others see the note %q: %v", second, first, leader.Note, err)
		}
	})
}

func TestRecipeRequest(t *testing.T) {
	t.Parallel()
	take := func(t *testing.T, locks conch.Locks, name string) {
		t.Helper()
		if _, err := locks.Mutex(name).Lock(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	for name, c := range map[string]struct {
		before, during func(*testing.T, *conchtest.Cluster, conch.Locks)
		want           int
	}{
		"free": {want: http.StatusOK},
		"taken": {want: http.StatusServiceUnavailable, before: func(t *testing.T, c *conchtest.Cluster, _ conch.Locks) {
			t.Helper()
			take(t, c.Peer("b"), "customer/7")
		}},
		"too many locks": {want: http.StatusServiceUnavailable, before: func(t *testing.T, _ *conchtest.Cluster, locks conch.Locks) {
			t.Helper()
			for i := range 1024 {
				take(t, locks, strconv.Itoa(i))
			}
		}},
		"no majority": {want: http.StatusServiceUnavailable, before: func(_ *testing.T, c *conchtest.Cluster, _ conch.Locks) { c.Cut("a") }},
		"no peer":     {want: http.StatusServiceUnavailable, before: func(_ *testing.T, c *conchtest.Cluster, _ conch.Locks) { c.Crash("a") }},
		"lost": {want: http.StatusInternalServerError, during: func(_ *testing.T, c *conchtest.Cluster, _ conch.Locks) {
			c.Cut("a")
			time.Sleep(10 * time.Second)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				cluster := conchtest.New(t, 3)
				locks := cluster.Client("a")
				if c.before != nil {
					c.before(t, cluster, locks)
				}

				charged := false
				handler := chargeHandler(locks, func(context.Context, conch.Token) error {
					charged = true
					if c.during != nil {
						c.during(t, cluster, locks)
					}
					return nil
				})
				request := httptest.NewRequestWithContext(t.Context(), http.MethodPost, "/", http.NoBody)
				request.SetPathValue("id", "7")
				answer, began := httptest.NewRecorder(), time.Now()
				handler(answer, request)

				refused := c.want == http.StatusServiceUnavailable
				if answer.Code != c.want || charged == refused {
					t.Errorf("got status %d, want %d; charged: %t", answer.Code, c.want, charged)
				}
				if took := time.Since(began); refused && took > 2*time.Second {
					t.Errorf("the refusal took %v", took)
				}
			})
		})
	}
}

func TestRecipePaymentAfterDeclinedCard(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		mutex, label := customerLock(conchtest.New(t, 1).Client("a"), "customer@example.org", "f3a1")
		request := httptest.NewRequestWithContext(t.Context(), http.MethodPost, "/", http.NoBody)
		declined, charges := errors.New("the card is declined"), 0
		pay := func(context.Context, conch.Token) error {
			charges++
			if charges == 1 {
				return declined
			}
			return nil
		}

		for i, want := range []error{declined, nil, nil} {
			if err := payOnce(request, mutex, label, "1017", pay); !errors.Is(err, want) {
				t.Errorf("request %d: got %v, want %v", i+1, err, want)
			}
		}
		if charges != 2 {
			t.Errorf("the card was charged %d times, want 2", charges)
		}
	})
}

func TestRecipeAwaitVoters(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := conchtest.NewInvited(t, 1)
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
		defer cancel()

		formed := make(chan error, 1)
		second := cluster.Add("b")
		go func() { formed <- awaitVoters(ctx, second) }()
		synctest.Wait()
		if len(formed) > 0 {
			t.Fatalf("the wait has ended with two machines: %v", <-formed)
		}

		cluster.Add("c")
		if err := <-formed; err != nil {
			t.Fatal(err)
		}
		cluster.Crash("a")
		if err := second.Mutex("x").Do(ctx, func(context.Context, conch.Token) error { return nil }); err != nil {
			t.Errorf("the cluster still depends on its first machine: %v", err)
		}
	})
}

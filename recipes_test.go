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

func TestRecipeMigration(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := conchtest.New(t, 3)
		broken := errors.New("no such table")
		err := migrateOnce(t.Context(), cluster.Client("a"), "42", func(context.Context, conch.Token) error { return broken })
		if !errors.Is(err, broken) {
			t.Fatalf("a failed migration returns %v", err)
		}

		for _, version := range []string{"42", "43"} {
			var runs atomic.Int32
			var replicas sync.WaitGroup
			for _, name := range []string{"a", "b", "c"} {
				locks := cluster.Client(name)
				replicas.Go(func() {
					err := migrateOnce(t.Context(), locks, version, func(context.Context, conch.Token) error {
						time.Sleep(time.Second)
						runs.Add(1)
						return nil
					})
					if err != nil || runs.Load() != 1 {
						t.Errorf("%s goes on after %d runs of version %s, with %v", name, runs.Load(), version, err)
					}
				})
			}
			replicas.Wait()
		}
	})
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

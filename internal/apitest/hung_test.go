package apitest

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/internal/sys/env"
	"github.com/conchlock/conch/internal/testkit/holdkind"
	"github.com/conchlock/conch/internal/virtual"
	"github.com/conchlock/conch/view"
)

func TestHungAfter(t *testing.T) {
	t.Parallel()
	holdkind.Virtual(t, func(t *testing.T, kind holdkind.Kind) {
		c := kind.Cluster(t, 1, func(cfg *conch.Config) { cfg.TTL = time.Minute })
		remote := c.Client("a")
		expect := func(name string, want view.JobState) {
			t.Helper()
			synctest.Wait()
			if list, err := remote.Jobs(t.Context(), name); err != nil || list.Jobs[0].State != want {
				t.Errorf("%s is not %s: %+v, %v", name, want, list.Jobs, err)
			}
		}
		limit, daily := conch.WithHungAfter(10*time.Second), conch.Schedule("@daily", "")
		for _, job := range []struct {
			name          string
			options       []conch.Option
			before, after view.JobState
		}{
			{"once", []conch.Option{conch.Once("1"), limit}, view.JobRunning, view.JobHung},
			{"once", []conch.Option{conch.Once("2")}, view.JobRunning, view.JobRunning},
			{"daily", []conch.Option{daily, limit}, view.JobRunning, view.JobHung},
			{"late", []conch.Option{daily, limit, conch.WithStart(time.Now().AddDate(0, 0, -3))}, view.JobOverdue, view.JobHung},
		} {
			m := kind.Mutex(t, remote, job.name)
			ahead, err := m.Lock(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			time.AfterFunc(15*time.Second, func() { _ = ahead.Unlock() }) // This wait does not count.
			err = m.Do(t.Context(), func(ctx context.Context, _ conch.Token) error {
				time.Sleep(9 * time.Second)
				expect(job.name, job.before)
				time.Sleep(2 * time.Second)
				expect(job.name, job.after)
				return ctx.Err()
			}, job.options...)
			if again := m.Do(t.Context(), succeed, job.options...); err != nil || !errors.Is(again, conch.ErrDone) {
				t.Errorf("the late success of %s: %v, and then %v", job.name, err, again)
			}
		}
		expect("daily", view.JobOK)
		for want, bad := range map[string][]conch.Option{
			"only to a job": {limit},
			"after 0s":      {daily, conch.WithHungAfter(0)},
			"after 9000h":   {daily, conch.WithHungAfter(9000 * time.Hour)},
		} {
			if _, err := kind.Mutex(t, remote, "x").Lock(t.Context(), bad...); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%v, want %q", err, want)
			}
		}
	})
}

// The limit is stored when the run begins, so the alarm needs no further write.
func TestHungAfterWithReadOnlyDisks(t *testing.T) {
	t.Parallel()
	holdkind.Virtual(t, func(t *testing.T, kind holdkind.Kind) {
		c := kind.Cluster(t, 3)
		setFault := func(fault virtual.DiskFault) {
			for _, name := range []string{"a", "b", "c"} {
				env.Open(c).SetDiskFault(name, fault)
			}
		}
		expect := func(want view.JobState) {
			t.Helper()
			if list, err := c.Client("b").Jobs(t.Context(), "x"); err != nil || list.Jobs[0].State != want {
				t.Errorf("the job is not %s: %+v, %v", want, list.Jobs, err)
			}
		}
		err := kind.Mutex(t, c.Client("a"), "x").Do(t.Context(), func(ctx context.Context, _ conch.Token) error {
			setFault(virtual.ReadOnly)
			<-time.After(9 * time.Second)
			expect(view.JobRunning)
			<-time.After(2 * time.Second)
			expect(view.JobHung)
			setFault(virtual.NoFault)
			<-time.After(2 * time.Second) // A voter refuses writes until it has tried its disk again.
			return ctx.Err()
		}, conch.Once("1"), conch.WithHungAfter(10*time.Second))
		if err != nil {
			t.Errorf("the late success: %v", err)
		}
		expect(view.JobOK)
	})
}

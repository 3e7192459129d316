package apitest

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/internal/testkit/holdkind"
	"github.com/conchlock/conch/internal/virtual"
)

// A peer and a client share the runs of a schedule, and both see what was missed.
func TestSchedule(t *testing.T) {
	t.Parallel()
	holdkind.Virtual(t, func(t *testing.T, kind holdkind.Kind) {
		c := kind.Cluster(t, 1, func(cfg *conch.Config) { cfg.TTL = time.Minute })
		peer, remote := c.Peer("a"), c.Client("a")
		const expression, zone = "*/2 * * * *", "Asia/Kathmandu"
		options := []conch.Option{conch.Schedule(expression, zone), conch.WithGrace(time.Minute)}
		var starts []time.Time
		for i := range 3 {
			next, err := conch.NextStart(time.Now(), expression, zone)
			if err != nil {
				t.Fatal(err)
			}
			starts = append(starts, next)
			if time.Sleep(time.Until(next)); i == 1 {
				time.Sleep(time.Minute)
				if list, err := remote.Jobs(t.Context(), ""); err != nil || !list.Jobs[0].Overdue {
					t.Errorf("after the grace period: %+v, %v", list.Jobs, err)
				}
				continue
			}
			first, second := kind.Mutex(t, remote, "x").Do(t.Context(), succeed, options...), kind.Mutex(t, peer, "x").Do(t.Context(), succeed, options...)
			if first != nil || !errors.Is(second, conch.ErrDone) {
				t.Fatalf("start %d: %v, and then %v", i, first, second)
			}
		}
		list, err := remote.Jobs(t.Context(), "")
		if err != nil {
			t.Fatal(err)
		}
		if j := list.Jobs[0]; j.Overdue || j.Missed != 1 || !j.LastMissed.Equal(starts[1]) || !j.Next.Equal(starts[2].Add(2*time.Minute)) || !j.Cron || j.Grace != time.Minute {
			t.Errorf("after a later success: %+v", j)
		}
		if err := kind.Mutex(t, peer, "x").With(options...).Do(t.Context(), succeed, conch.WithStart(starts[1])); err != nil {
			t.Errorf("the missed run cannot be made up: %v", err)
		}
		err = kind.Mutex(t, peer, "x").Do(t.Context(), succeed, options[0], conch.WithGrace(time.Hour))
		if list, _ = peer.Jobs(t.Context(), ""); !errors.Is(err, conch.ErrDone) || list.Jobs[0].Missed != 0 || list.Jobs[0].Grace != time.Hour || list.Jobs[0].Failing {
			t.Errorf("a new grace period for a run that is done: %v, %+v", err, list.Jobs)
		}
		for want, bad := range map[string][]conch.Option{
			"the hour":             {conch.Schedule("0 24 * * *", "")},
			"is not known":         {conch.EveryIn(time.Hour, "Berlin", 0)},
			"out of range":         {options[0], conch.WithGrace(-1)},
			"only to a job with S": {conch.Every(time.Hour, 0), options[1]},
		} {
			if _, err := kind.Mutex(t, peer, "x").Lock(t.Context(), bad...); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%v, want %q", err, want)
			}
		}
	})
}

// A machine whose clock differs from the other voters' is warned, and goes by theirs in its records.
func TestJobOnAMachineWithAWrongClock(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		world := virtual.NewWorld()
		world.SkewClock("a", 48*time.Hour)
		peers := joinVoters(t, world, 3, nil, "a", "b", "c")
		for name, want := range map[string]string{"a": "this machine's clock is 48h0m0s ahead of the cluster's", "b": ""} {
			var got string
			err := peers[name].Mutex(name).Do(t.Context(), succeed, conch.Schedule("@daily", ""), conch.WithWarnings(func(w string) { got += w }))
			if err != nil || !strings.HasPrefix(got, want) || (got == "") != (want == "") {
				t.Errorf("%s: %v, %q", name, err, got)
			}
		}
		list, err := peers["a"].Jobs(t.Context(), "a")
		if err != nil || time.Since(list.At) < 48*time.Hour || time.Since(list.Jobs[0].Success.At) < 48*time.Hour {
			t.Errorf("the list of a: %+v, %v", list, err)
		}
	})
}

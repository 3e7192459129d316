package live

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch/internal/text/cronname"
	"github.com/conchlock/conch/view"
)

var runnerLabel = cronname.Runner{Who: "shop@web1", Version: "4be21c"}.Label()

// withLocks is a peer with some jobs, whose view of all locks is cut short. Single locks are in its view.
type withLocks struct {
	flaky
	list  view.Jobs
	view  view.View
	leads []view.Hold
}

func (s *withLocks) Jobs(context.Context, string) (view.Jobs, error) { return s.list, nil }

func (s *withLocks) Look(context.Context, string) (view.View, error) { return s.view, nil }

func (s *withLocks) Holds(context.Context, view.HoldsQuery) (view.Holds, error) {
	return view.Holds{Holds: s.leads}, nil
}

func (s *withLocks) History(_ context.Context, name string) (view.History, error) {
	history := view.History{At: s.list.At, Stale: s.list.Stale}
	for _, j := range s.list.Jobs {
		if j.Name == name {
			history.Job = &j
		}
	}
	return history, nil
}

func (s *withLocks) Watch(ctx context.Context, _ string, tell func(view.View) error) error {
	if err := tell(view.View{Peer: "a", Locks: []view.Lock{{Name: "customer/1", Holder: &view.Holder{}}}, More: 200}); err != nil {
		return err
	}
	<-ctx.Done()
	return ctx.Err()
}

func TestAdviceForAnIdleCrontab(t *testing.T) {
	standbys := view.View{Locks: []view.Lock{{Name: "shop/crontab", Waiters: []view.Waiter{{Label: runnerLabel, Leads: true}}}}}
	const start, reconnect = "Start conch cron", "connecting again"
	for name, c := range map[string]struct {
		view   view.View
		change func(*view.Status)
		want   string
	}{
		"no runner":      {want: start},
		"a takeover":     {view: standbys, want: "Its runners wait for the lock shop/crontab"},
		"no majority":    {view: standbys, change: func(s *view.Status) { s.Health.Majority = false }, want: "Its runners wait for a majority"},
		"a peer is down": {view: view.View{Silent: []view.Silent{{Peer: "c"}}}, want: "a peer that does not answer"},
		"it is back":     {change: func(s *view.Status) { s.Peers = []view.PeerStatus{{Up: true, Since: noon.Add(-time.Second)}} }, want: reconnect},
		"this peer is":   {change: func(s *view.Status) { s.Since = noon.Add(-time.Second) }, want: reconnect},
	} {
		status := healthy()
		if c.change != nil {
			c.change(status)
		}
		idle := view.Job{Name: "shop/x", Crontab: view.Crontab{Name: "shop", Idle: true}}
		list := jobsOf(t.Context(), &withLocks{list: view.Jobs{At: noon, Jobs: []view.Job{idle, idle}}, view: c.view})

		found := find(*status, new(view.View), new(view.Holds), list, nil)
		if len(found) != 1 {
			t.Fatalf("%s: got %v, want one finding", name, found)
		}
		text := found[0].Text + found[0].Detail
		if !strings.Contains(text, c.want) || strings.Contains(text, start) != (c.want == start) {
			t.Errorf("%s: got %q, want %q", name, text, c.want)
		}
	}
}

func TestNextRunOnlyIfSomethingCanStartIt(t *testing.T) {
	active := view.View{Locks: []view.Lock{{Name: "shop/crontab", Holder: &view.Holder{Label: runnerLabel, Leads: true}}}}
	for name, c := range map[string]struct {
		view          view.View
		idle, stale   bool
		wantsNextTime bool
	}{
		"a runner":    {view: active, wantsNextTime: true},
		"no runner":   {idle: true},
		"no majority": {view: view.View{Incomplete: "no answer from b, c"}, stale: true},
	} {
		line := view.Job{
			Name: "shop/x", State: view.JobFailed, Failing: true, Failure: &view.Failure{Count: 1}, Attempts: 1, AttemptsUsed: 1,
			Next: noon.Add(time.Hour), Crontab: view.Crontab{Name: "shop", Idle: c.idle},
		}
		check := view.Job{Name: cronname.Check("shop"), State: view.JobOK, Success: &view.Run{Program: cronname.Program("shop")}, Next: line.Next}
		source := &withLocks{list: view.Jobs{At: noon, Stale: c.stale, Jobs: []view.Job{check, line}}, view: c.view}

		for job, listed := range jobsOf(t.Context(), source).Digests {
			runs, err := runsOf(t.Context(), source, job)
			if err != nil {
				t.Fatal(err)
			}
			for _, d := range []Digest{listed, runs.Digest} {
				saysDue := strings.Contains(d.What, "Its next run is due")
				if d.Next.IsZero() == c.wantsNextTime || (job == line.Name && saysDue != c.wantsNextTime) {
					t.Errorf("%s: the next run of %s is at %s, and the advice is %q", name, job, d.Next, d.What)
				}
			}
		}
	}
}

func TestOtherLocksCrowdOutNoLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		source := &withLocks{
			list:  view.Jobs{Jobs: []view.Job{{Name: "shop/x", Crontab: view.Crontab{Name: "shop", Active: "web1"}}}},
			leads: []view.Hold{{Lock: "api"}, {Lock: "gone"}},
			view: view.View{Locks: []view.Lock{
				{Name: "api", Holder: &view.Holder{Leads: true}, Waiters: []view.Waiter{{Leads: true}}},
				{Name: "shop/crontab", Holder: &view.Holder{Leads: true, Label: runnerLabel}},
			}},
		}
		ctx, cancel := context.WithTimeout(t.Context(), 2*pollRest)
		defer cancel()
		var shown *Locks
		feed(ctx, source, func(n News) {
			if n.View != nil {
				shown = n.View
			}
		})

		if len(shown.Locks) != 3 || len(shown.Lock("api").Waiters) != 1 || shown.Own["shop/crontab"].Use != useRunners {
			t.Errorf("the page gets %+v", shown)
		}
	})
}

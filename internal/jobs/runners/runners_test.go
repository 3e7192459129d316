package runners_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/conchlock/conch/internal/jobs/runners"
	"github.com/conchlock/conch/internal/text/cronname"
	"github.com/conchlock/conch/view"
)

func label(host, version string) string {
	return cronname.Runner{Who: "me@" + host, Version: version}.Label()
}

// deployed returns the view of a crontab whose file has changed since web1 became active.
func deployed(standbys ...string) view.View {
	note := cronname.Note{Minute: time.Unix(60, 0), Version: "new"}.Encode()
	l := view.Lock{Name: "shop/crontab", Holder: &view.Holder{Peer: "a", Label: label("web1", "old"), Note: string(note)}}
	for _, standby := range standbys {
		l.Waiters = append(l.Waiters, view.Waiter{Label: standby})
	}
	return view.View{Locks: []view.Lock{l}}
}

func find(t *testing.T, v view.View, jobs ...view.Job) runners.Crontabs {
	return runners.Find(t.Context(), func(context.Context, string) (view.View, error) { return v, nil }, jobs)
}

func failedLine() view.Job {
	return view.Job{
		Name: "shop/a", State: view.JobFailed, Failing: true, Failure: &view.Failure{Run: view.Run{By: "me@web1 (process 7, sh)"}},
		Crontab: view.Crontab{Name: "shop", File: "/tab", Active: "web1"},
	}
}

func check() view.Job {
	return view.Job{Name: "shop/crontab-check", Success: &view.Run{Program: cronname.Program("shop")}}
}

func TestVersionsAndStandbys(t *testing.T) {
	const active = "The crontab shop (/tab) is active on web1. It uses version new. "
	wrongClock := cronname.Runner{Who: "me@web2", Version: "new", WrongClock: true}.Label()
	silent := deployed()
	silent.Silent = []view.Silent{{Peer: "b"}}

	for _, c := range []struct {
		view    view.View
		want    string
		canMove bool
	}{
		{deployed(), active + "There is no standby.", false},
		{deployed("no runner"), active + "There is no standby.", false},
		{silent, active + "No standby answers.", false},
		{deployed(label("web2", "")), active + "Standing by: web2 with an unusable file.", false},
		{deployed(wrongClock), active + "Standing by: web2 with version new and a wrong clock.", false},
		{deployed(label("web1", "new")), active + "Standing by: web1 with version new.", false},
		{
			deployed(label("web4", "new"), label("web3", "old"), label("web2", "new")),
			active + "Standing by: web2 and web4 with version new; web3 with version old.", true,
		},
	} {
		jobs := []view.Job{failedLine(), check()}
		found := find(t, c.view, jobs...)
		if got := found.Describe(jobs); len(got) != 1 || !strings.HasPrefix(got[0], c.want+" Conch's release: ") {
			t.Errorf("\n got %q\nwant %q", got, c.want)
		}
		steps := found.Advice(&jobs[0], time.Now()).Steps
		if moves := steps[len(steps)-1].Command == "conch ask shop/crontab"; moves != c.canMove {
			t.Errorf("%s\nThe steps are %+v", c.want, steps)
		}
	}
}

func TestReleasesOfRunners(t *testing.T) {
	v := deployed(label("web4", "new"), label("web3", "new"), label("web2", "new"), label("web5", "new"), "no runner")
	l := &v.Locks[0]
	l.Holder.Release = "0.15.0"
	for i, release := range []string{"0.16.0", "0.15.0", "0.16.0", "", "0.17.0"} {
		l.Waiters[i].Release = release
	}
	jobs := []view.Job{check()}
	wantEnd := func(want string) {
		t.Helper()
		if got := find(t, v, jobs...).Describe(jobs); len(got) != 1 || !strings.HasSuffix(got[0], want) {
			t.Errorf("got %q, want the end %q", got, want)
		}
	}
	wantEnd(". Conch's release: 0.15.0 on web1 and web3; 0.16.0 on web2 and web4; unknown on web5.")

	// A runner whose peer does not answer may have been restarted since.
	l.Holder.Silent = true
	wantEnd(". Conch's release: 0.15.0 on web3; 0.16.0 on web2 and web4; unknown on web5.")
}

// The record of the check does not say whether a machine is active, but the lock does.
func TestCrontabOfACheck(t *testing.T) {
	jobs := []view.Job{check(), {Name: "other/crontab-check", Success: new(view.Run)}}
	denied := runners.Find(t.Context(), func(context.Context, string) (view.View, error) { return view.View{}, errors.New("denied") }, jobs)
	for want, found := range map[string]runners.Crontabs{
		"The crontab shop is active on web1.":    find(t, deployed(), jobs...),
		"The crontab shop has no active machine": find(t, view.View{}, jobs...),
		"Cannot tell where the crontab shop is":  find(t, view.View{Incomplete: "no majority"}, jobs...),
		"Cannot tell where":                      denied,
	} {
		if got := found.Describe(jobs); len(got) != 1 || !strings.HasPrefix(got[0], want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestLabelsForPeople(t *testing.T) {
	v := deployed(label("web2", "old"), "no runner")
	l := runners.ForPeople(v).Locks[0]
	got := []string{l.Holder.Label, l.Waiters[0].Label, l.Waiters[1].Label}
	if want := []string{"me@web1 with version new", "me@web2 with version old", "no runner"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	if original := v.Locks[0]; original.Holder.Label != label("web1", "old") || original.Waiters[0].Label != label("web2", "old") {
		t.Errorf("the original has changed: %+v", original)
	}

	v.Locks[0].Holder.Note = "" // as in a view of all locks
	if got := runners.ForPeople(v).Locks[0].Holder.Label; got != "me@web1" {
		t.Errorf("without a note, the holder is %q", got)
	}
	if got := v.Locks[0].Explain(time.Now()); !strings.HasPrefix(got, "held by me@web1 for ") {
		t.Errorf("without a note, the lock is %q", got)
	}
}

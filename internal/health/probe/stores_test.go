package probe

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch/client"
	"github.com/conchlock/conch/conchtest"
	"github.com/conchlock/conch/internal/sys/env"
	"github.com/conchlock/conch/internal/virtual"
	"github.com/conchlock/conch/view"
)

// watchedOut is a client of a peer that takes no more watches.
type watchedOut struct{ *client.Client }

func (watchedOut) Watch(context.Context, string, func(view.View) error) error {
	return client.ErrTooMany
}

func TestStoresOfVotersFromAList(t *testing.T) {
	for name, c := range map[string]struct {
		peers               int
		at                  string
		fails, slow, full   bool // The disk of c fails, c answers after a view's second, and no watch is left.
		survives            int
		canStop, canStopAny bool
	}{
		"all disks work":      {peers: 3, at: "a", survives: 1, canStop: true, canStopAny: true},
		"another disk fails":  {peers: 3, at: "a", fails: true},
		"its own disk fails":  {peers: 3, at: "c", fails: true, canStop: true},
		"one of five fails":   {peers: 5, at: "a", fails: true, survives: 1, canStop: true, canStopAny: true},
		"behind a slow link":  {peers: 3, at: "a", fails: true, slow: true},
		"beside many watches": {peers: 3, at: "a", fails: true, full: true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				cluster := conchtest.New(t, c.peers)
				hold, err := cluster.Peer("a").Mutex("x").Lock(t.Context())
				if err != nil {
					t.Fatal(err)
				}
				<-time.After(time.Second) // Each voter stores what a new one must.
				if c.fails {
					env.Open(cluster).SetDiskFault("c", virtual.NoSpace)
				}
				if err := hold.SetNote(t.Context(), []byte("text")); err != nil {
					t.Fatal(err)
				}
				synctest.Wait()
				if c.slow {
					env.Open(cluster).DelayNewCalls("a", "c", 2*time.Second)
				}

				asked := cluster.Client(c.at)
				var peer Viewer = asked
				if c.full {
					peer = watchedOut{asked}
				}
				s, err := asked.Status(t.Context())
				if err == nil {
					err = Stores(t.Context(), peer, &s)
				}
				if err != nil {
					t.Fatal(err)
				}
				if s.Health.Survives != c.survives || s.CanStop().Safe != c.canStop || s.CanStopAny().Safe != c.canStopAny {
					t.Errorf("this peer: %+v; any peer: %+v; the health is %#v", s.CanStop(), s.CanStopAny(), s.Health)
				}
			})
		})
	}
}

func TestAddStoresCountsEachDiskOnce(t *testing.T) {
	h := view.Health{Survives: 2, Voters: []view.Voter{
		{Name: "announced", Votes: true, Failing: true, Reason: "cannot write to its disk", StateFile: view.StateFileKept},
		{Name: "failing", Votes: true},
		{Name: "deleted", Votes: true},
		{Name: "silent", Votes: true},
	}}
	v := view.View{Silent: []view.Silent{{Peer: "silent"}}, Warnings: []view.Warning{
		{Peer: "announced", Kind: view.ProblemDiskFailing},
		{Peer: "failing", Kind: view.ProblemDiskFailing},
		{Peer: "deleted", Kind: view.ProblemStateDeleted},
	}}
	AddStores(&h, &v)
	AddStores(&h, &v)
	if h.Survives != 1 || !h.Voters[1].Failing || h.Voters[2].StateFile != view.StateFileDeleted || h.Voters[3].StateFile != view.StateFileUnknown {
		t.Errorf("the health is %#v", h)
	}
}

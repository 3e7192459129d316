package ask

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch/client"
	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/conchtest"
	"github.com/conchlock/conch/view"
)

// mixedCluster reports a healthy cluster, except for voter c and the view.
type mixedCluster struct {
	*client.Client
	older bool // Voter c does not announce its state file.
	seen  view.View
	err   error
}

func (m mixedCluster) Status(ctx context.Context) (view.Status, error) {
	s, err := m.Client.Status(ctx)
	if err == nil && m.older {
		s.Health.Voters[2].StateFile = view.StateFileUnknown
	}
	return s, err
}

func (m mixedCluster) Look(context.Context, string) (view.View, error) { return m.seen, m.err }

func TestNotAnyMemberCanStopBesideDeletedState(t *testing.T) {
	warns := func(kind view.ProblemKind) view.View {
		return view.View{Warnings: []view.Warning{{Peer: "c", Kind: kind}}}
	}
	silent := func(peer string) view.View { return view.View{Silent: []view.Silent{{Peer: peer}}} }
	synctest.Test(t, func(t *testing.T) {
		remote := conchtest.NewInvited(t, 3).Client("a")
		<-time.After(settleTime)
		for name, c := range map[string]struct {
			mixedCluster
			safe bool
		}{
			"new peers need no view": {mixedCluster{err: exit.ErrStopped}, true},
			"a disk fills":           {mixedCluster{older: true, seen: warns(view.ProblemDiskLow)}, true},
			"the file is deleted":    {mixedCluster{older: true, seen: warns(view.ProblemStateDeleted)}, false},
			"the voter is silent":    {mixedCluster{older: true, seen: silent("c")}, false},
			"a spare is silent":      {mixedCluster{older: true, seen: silent("d")}, true},
			"the view times out":     {mixedCluster{older: true, err: exit.ErrStopped}, false},
			"the peer is full":       {mixedCluster{older: true, err: client.ErrTooMany}, false},
			"the view is denied":     {mixedCluster{older: true, err: fmt.Errorf("look: %w", client.ErrDenied)}, true},
		} {
			c.Client = remote
			s, err := withStateFiles(c)(t.Context())
			if got := s.CanStopAny(); err != nil || got.Safe != c.safe || got.Unknown == c.safe {
				t.Errorf("%s: got %+v, %v", name, got, err)
			}
		}
	})
}

package ask

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/view"
)

// The peer answers with first for a second, and with later from then on.
func TestSettledStatus(t *testing.T) {
	voters := []view.Voter{{Name: "a", Votes: true}, {Name: "b", Votes: true}, {Name: "c", Votes: true}}
	healthy := view.Health{Voters: voters, Majority: true, Survives: 1}
	unlinked := view.Health{Voters: voters, Majority: true, Troubles: []view.Trouble{view.BrokenLink}}
	absent := view.Health{Voters: []view.Voter{voters[0], voters[1], {Name: "c", State: view.MemberDown}}, Majority: true}
	for name, c := range map[string]struct {
		first, later view.Health
		err          error
		safe         bool
		within       time.Duration
	}{
		"healthy":                  {first: healthy, safe: true},
		"a link is announced late": {first: unlinked, later: healthy, safe: true, within: 2 * time.Second},
		"a voter connects late":    {first: absent, later: healthy, safe: true, within: 2 * time.Second},
		"a voter stays down":       {first: absent, later: absent, within: settleTime},
		"the peer stops answering": {first: absent, err: exit.ErrStopped, within: 2 * time.Second},
		"two voters":               {first: view.Health{Voters: voters[:2], Majority: true}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				start := time.Now()
				s, err := settledStatus(t.Context(), func(context.Context) (view.Status, error) {
					if time.Since(start) < time.Second {
						return view.Status{Name: "a", Algorithm: "relay", Health: c.first}, nil
					}
					return view.Status{Name: "a", Algorithm: "relay", Health: c.later}, c.err
				}, view.Status.CanStop)
				if took := time.Since(start); s.CanStop().Safe != c.safe || !errors.Is(err, c.err) || took > c.within {
					t.Errorf("got %+v, %v after %s; want safe=%t, %v within %s", s.CanStop(), err, took, c.safe, c.err, c.within)
				}
			})
		})
	}
}

// The spare d can always stop, which says nothing about the machine that asks.
func TestAnyCanStop(t *testing.T) {
	voters := []view.Voter{{Name: "a", Votes: true}, {Name: "b", Votes: true}, {Name: "c", Votes: true}}
	for i := range voters {
		voters[i].StateFile = view.StateFileKept
	}
	s := view.Status{Name: "d", Algorithm: "relay", Health: view.Health{Voters: voters, Majority: true, Survives: 1}}
	if got := s.CanStopAny(); got != (view.Stop{Safe: true}) {
		t.Errorf("in a healthy cluster: %+v", got)
	}
	voters[2], s.Health.Survives = view.Voter{Name: "c", State: view.MemberDown}, 0
	if got := s.CanStopAny(); got.Safe || !got.Unknown || !s.CanStop().Safe {
		t.Errorf("without c: %+v, and for the spare %+v", got, s.CanStop())
	}
}

package probe

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/client"
	"github.com/conchlock/conch/conchtest"
	"github.com/conchlock/conch/internal/sys/env"
	"github.com/conchlock/conch/internal/testkit/longtest"
	"github.com/conchlock/conch/view"
)

// blocked is the delay of a call that a firewall drops.
const blocked = time.Hour

// probed returns the status of a client's peer after a probe, and how long the probe has taken.
func probed(t *testing.T, c *client.Client) (view.Status, time.Duration) {
	t.Helper()
	s, err := c.Status(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	began := time.Now()
	if err := Voters(t.Context(), c, &s); err != nil {
		t.Fatal(err)
	}
	return s, time.Since(began)
}

// muteLinks returns the subjects of the probe's warnings.
func muteLinks(s view.Status) string {
	var links []string
	for _, p := range s.Problems(nil) {
		if p.Kind == view.ProblemVoterMute {
			links = append(links, p.Subject)
		}
	}
	return strings.Join(links, ",")
}

func TestLimitFollowsTheTTL(t *testing.T) {
	for ttl, limit := range map[time.Duration]time.Duration{time.Second: MinTime, 5 * time.Second: 3750 * time.Millisecond, time.Minute: MaxTime} {
		synctest.Test(t, func(t *testing.T) {
			cluster := conchtest.New(t, 3, func(cfg *conch.Config) { cfg.TTL = ttl })
			c := cluster.Client("b")

			env.Open(cluster).DelayNewCalls("b", "a", limit-time.Second/10)
			if s, took := probed(t, c); muteLinks(s) != "" || s.Health.Survives != 1 || took >= limit {
				t.Errorf("TTL %s, a slow answer: after %s, the health is %#v", ttl, took, s.Health)
			}

			synctest.Wait() // The peer closes its connection.
			env.Open(cluster).DelayNewCalls("b", "a", limit+time.Second/10)
			s, took := probed(t, c)
			if muteLinks(s) != "a b" || s.Health.Survives != 0 || !s.Health.Ready || took != limit {
				t.Errorf("TTL %s, a late answer: after %s, the health is %#v", ttl, took, s.Health)
			}
			want := fmt.Sprintf("voter a does not answer a new call from b within %s: it has not answered yet", limit)
			if !strings.Contains(strings.Join(s.Health.Warnings, "\n"), want) {
				t.Errorf("the warnings %q lack %q", s.Health.Warnings, want)
			}
		})
	}
}

func TestWhoCounts(t *testing.T) {
	for name, c := range map[string]struct {
		voters, at, down, blocked string // The peers are a to e.
		mute                      string
		survives                  int
		canStop                   bool
	}{
		"all answer":               {voters: "abc", at: "a", survives: 1, canStop: true},
		"a spare is blocked":       {voters: "abc", at: "a", blocked: "d", survives: 1, canStop: true},
		"a voter is down":          {voters: "abc", at: "a", down: "c"},
		"one of three is blocked":  {voters: "abc", at: "a", blocked: "c", mute: "a c"},
		"all are blocked":          {voters: "abc", at: "a", blocked: "bc", mute: "a b,a c"},
		"one of five is blocked":   {voters: "abcde", at: "a", blocked: "c", mute: "a c", survives: 1, canStop: true},
		"one blocked and one down": {voters: "abcde", at: "a", down: "b", blocked: "c", mute: "a c"},
		"one blocked at a spare":   {voters: "abc", at: "d", blocked: "c", mute: "c d", canStop: true},
		"two blocked at a spare":   {voters: "abc", at: "d", blocked: "bc", mute: "b d,c d"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				cluster := conchtest.New(t, 5, func(cfg *conch.Config) { cfg.Voters = strings.Split(c.voters, "") })
				for _, peer := range c.down {
					cluster.Stop(string(peer))
				}
				cluster.Settle()
				for _, peer := range c.blocked {
					env.Open(cluster).DelayNewCalls(c.at, string(peer), blocked)
				}

				s, took := probed(t, cluster.Client(c.at))
				if muteLinks(s) != c.mute || s.Health.Survives != c.survives || s.CanStop().Safe != c.canStop {
					t.Errorf("got %+v, and the health is %#v", s.CanStop(), s.Health)
				}
				if c.mute == "" && took > time.Second {
					t.Errorf("the probe has taken %s", took)
				}
			})
		})
	}
}

func TestManyHoldsOnASlowLine(t *testing.T) {
	longtest.Skip(t)
	synctest.Test(t, func(t *testing.T) {
		cluster := conchtest.New(t, 3)
		for i := range 1000 {
			if _, err := cluster.Peer("b").Mutex(fmt.Sprintf("tenants/%0100d", i)).Lock(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
		env.Open(cluster).Limit("b", 200_000)
		if s, _ := probed(t, cluster.Client("a")); muteLinks(s) != "" || s.Health.Survives != 1 {
			t.Errorf("the health is %#v", s.Health)
		}
	})
}

// replay is a peer that tells some views, and then fails or says no more.
type replay struct {
	silent []string // For each view, the names of the silent peers, of one letter each.
	err    error
}

func (r replay) Watch(ctx context.Context, _ string, tell func(view.View) error) error {
	for _, names := range r.silent {
		v := view.View{Peer: "a"}
		for _, name := range names {
			v.Silent = append(v.Silent, view.Silent{Peer: string(name), Reason: "connection refused"})
		}
		if err := tell(v); err != nil {
			return err
		}
	}
	if r.err != nil {
		return r.err
	}
	<-ctx.Done()
	return context.Cause(ctx)
}

// healthy returns the status of peer a in a healthy cluster of voters with names of one letter.
func healthy(voters string) view.Status {
	s := view.Status{Name: "a", Algorithm: "relay", Health: view.Health{Ready: true, Majority: true, Survives: (len(voters) - 1) / 2}}
	for _, name := range voters {
		s.Health.Voters = append(s.Health.Voters, view.Voter{Name: string(name), State: view.MemberUp, Votes: true})
	}
	return s
}

func TestEndsOfTheWatch(t *testing.T) {
	for name, c := range map[string]struct {
		peer  replay
		mute  string
		fails bool
	}{
		"the voters answer in turn":   {peer: replay{silent: []string{"bc", "c", "b"}}},
		"one never answers":           {peer: replay{silent: []string{"bc", "c", "bc"}}, mute: "a c"},
		"the peer is frozen":          {fails: true},
		"the peer stops":              {peer: replay{silent: []string{"b"}, err: client.ErrNoPeer}, fails: true},
		"the peer has enough watches": {peer: replay{err: client.ErrTooMany}},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := healthy("abc")
			if err := Voters(t.Context(), c.peer, &s); (err != nil) != c.fails || muteLinks(s) != c.mute {
				t.Errorf("%s: got %v, and the health is %#v", name, err, s.Health)
			}
		})
	}
}

func TestInterruptionBlamesNoVoter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		time.AfterFunc(time.Second, cancel)
		s := healthy("abc")
		if err := Voters(ctx, replay{silent: []string{"b"}}, &s); !errors.Is(err, context.Canceled) || muteLinks(s) != "" {
			t.Errorf("got %v, and the health is %#v", err, s.Health)
		}
	})
}

func TestCompleteViewNeedsNoCall(t *testing.T) {
	for silent, want := range map[string]error{"d": nil, "b": client.ErrNoPeer} {
		s, v := healthy("abc"), view.View{Silent: []view.Silent{{Peer: silent}}}
		if err := SilentVoters(t.Context(), replay{err: client.ErrNoPeer}, &s, &v); !errors.Is(err, want) {
			t.Errorf("without an answer from %s: got %v, want %v", silent, err, want)
		}
	}
}

func TestMuteVoterWithAFailedDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fail := func(s *view.Status, voter int) {
			s.Health.Voters[voter].Failing, s.Health.Voters[voter].Reason = true, "cannot write to its disk"
			s.Health.Survives = max(0, s.Health.Survives-1)
		}
		muteB := replay{silent: []string{"b"}}

		five := healthy("abcde")
		fail(&five, 1)
		if err := Voters(t.Context(), muteB, &five); err != nil || five.Health.Survives != 1 {
			t.Errorf("b must be left out once: got %v, and the health is %#v", err, five.Health)
		}

		// A voter with a failed disk may rely on another such voter, but only if that one answers.
		three := healthy("abc")
		fail(&three, 0)
		fail(&three, 1)
		before := three.CanStop()
		if err := Voters(t.Context(), muteB, &three); err != nil || !before.Safe || three.CanStop().Safe {
			t.Errorf("got %v, and %+v before the probe and %+v after it", err, before, three.CanStop())
		}
	})
}

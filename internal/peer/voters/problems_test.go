package voters

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/view"
)

// A monitor reports a fault only if it finds the same identity twice.
func TestProblemsKeepTheirIdentity(t *testing.T) {
	type fault func(s *Survey, b *Peer, age time.Duration)
	calls := func(s *Survey, _ *Peer, age time.Duration) {
		s.Moved.To = map[algo.PeerName]string{"b": age.String() + ":1"}
	}
	for _, c := range []struct {
		members string
		fault   fault
		want    string
	}{
		{"a b c", nil, ""},
		{"a b- c-", nil, "not_ready a"},
		{"a b- c", nil, "voter_absent b"},
		{"a b- c d?", nil, "voter_absent b"},
		{"a b- c- d e", nil, "voter_absent b, voter_absent c"},
		{"a b c", func(_ *Survey, b *Peer, age time.Duration) { b.Abstains = age }, "voter_absent b"},
		{"a b* c", nil, "voter_wiped b"},
		{"a b", nil, "too_few_voters"},
		{"a b?-", nil, "too_few_voters"},
		{"a b c; b/c", nil, "broken_link b c"},
		{"a b c- d?; b/d", nil, "broken_link b d, voter_absent c"},
		{"a b c; failing=bc", nil, "disk_failing b, disk_failing c"},
		{"a b c* d?; failing=b", nil, "disk_failing b, voter_wiped c"},
		{"a b c d?; ab=x c=y d=z", nil, "site"},
		{"a b c", func(_ *Survey, b *Peer, age time.Duration) { b.ClockAhead = time.Hour + age }, "clocks"},
		{"a b c", calls, "copy b"},
		{"a b- c", calls, "new_address b, voter_absent b"},
		{"a b c", func(s *Survey, b *Peer, age time.Duration) {
			a := s.Peers["a"]
			a.Rules, b.Rules = NoRules, uint64(age)
			s.Peers["a"] = a
		}, "rules"},
		{"a b c", func(s *Survey, _ *Peer, age time.Duration) {
			s.Clients = append(s.Clients, algo.Client{Key: keyOf(age.String()), Addrs: "gone:2"})
		}, "stale_secrets"},
	} {
		s := steady(c.members)
		for _, age := range []time.Duration{time.Second, time.Minute, time.Hour, 1000 * time.Hour} {
			for name, p := range s.Peers {
				if p.Up {
					p.Present = age
				} else {
					p.Absent, p.Reason = age, "no answer for "+age.String()
				}
				s.Peers[name] = p
			}
			if b := s.Peers["b"]; c.fault != nil {
				c.fault(s, &b, age)
				s.Peers["b"] = b
			}
			var ids []string
			for _, p := range (view.Status{Name: "a", Health: s.Health()}).Problems(nil) {
				ids = append(ids, p.ID())
			}
			slices.Sort(ids)
			if got := strings.Join(slices.Compact(ids), ", "); got != c.want {
				t.Errorf("%s after %s: got %q, want %q", c.members, age, got, c.want)
			}
		}
	}
}

func TestNoChangeIsAdvisedThatTooFewCanStore(t *testing.T) {
	for members, blocked := range map[string]bool{
		"a; failing=a": true, "a b; failing=a": true, "a b; failing=b": true, "a b c-; failing=b": true, "a b c; failing=bc": true,
		"a": false, "a b": false, "a b c-": false, "a b c d e-; failing=b": false,
	} {
		s := steady(members)
		advice := strings.Join(s.Health().Warnings, "\n")
		if err := s.CheckNewSecret(); (err != nil) != blocked || strings.Contains(advice, "conch ") == blocked {
			t.Errorf("%s: an invitation gets %v, and the advice is %q", members, err, advice)
		}
	}
}

func TestSmallClusterIsToldHowToStopForARepair(t *testing.T) {
	for _, members := range []string{"a; failing=a", "a b; failing=a", "a b; failing=b"} {
		stop := view.Status{Name: "a", Algorithm: "relay", Health: steady(members).Health()}.CanStop()
		if stop.Safe || !strings.Contains(stop.Reason, "without this check") {
			t.Errorf("%s: got %+v", members, stop)
		}
	}
}

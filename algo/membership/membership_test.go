package membership_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/algo/membership"
	"github.com/conchlock/conch/internal/testkit/longtest"
)

// Whatever happens, each version has one successor, which obeys the rules. world.choose checks that.
func TestRandomRuns(t *testing.T) {
	seeds, versions := longtest.Rounds(100, 1000, 3000), 0
	for seed := range uint64(seeds) {
		w := newWorld(t, seed)
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			w.t = t
			for range 2000 {
				w.act(seed%2 == 1)
			}
		})
		if versions += len(w.chosen) - 1; t.Failed() {
			return
		}
	}
	if t.Logf("%d versions were chosen", versions); versions < 2*seeds {
		t.Error("the runs are too quiet to show anything")
	}
}

// Once the faults end, five operators who propose at the same time all get an answer.
func TestProgress(t *testing.T) {
	for seed := range uint64(100) {
		w := newWorld(t, 4*seed+1)
		for range 500 {
			w.act(false)
		}
		w.faults = false
		for _, p := range w.peers {
			w.link(p)
			w.step(p, membership.Input{Kind: membership.Cancel})
		}
		for len(w.flight) > 0 {
			w.deliver()
		}
		before := len(w.chosen)
		for _, p := range w.peers {
			w.propose(p, 0)
		}
		for range 20 {
			w.now = w.now.Add(ttl / 8)
			for _, p := range w.peers {
				w.settle(p)
			}
			for len(w.flight) > 0 {
				w.deliver()
			}
		}
		if len(w.chosen) != before+1 || slices.ContainsFunc(w.peers, func(p *peer) bool { return p.proposes != nil }) {
			t.Fatalf("seed %d: %d versions were chosen, or a proposal is still open", 4*seed+1, len(w.chosen)-before)
		}
	}
}

func version(n uint64, cluster uint64, names ...algo.PeerName) algo.Configuration {
	c := algo.Configuration{Version: n, TTL: ttl, Before: ttl, Cluster: cluster}
	for _, name := range names {
		c.Members = append(c.Members, algo.Member{Name: name, Votes: true})
	}
	return c
}

func machine(c algo.Configuration) *membership.Machine {
	return membership.New(membership.Setup{Self: "a", Incarnation: 1, Managed: true, Record: membership.Record{Configuration: c}})
}

func TestBadChanges(t *testing.T) {
	base := version(3, 7, "a", "b", "c")
	for want, edit := range map[string]func(*membership.Change){
		"version 3 is in force":      func(c *membership.Change) { c.Base = 2 },
		"knows only version 3":       func(c *membership.Change) { c.Base = 4 },
		"this changes b, c":          func(c *membership.Change) { c.Members = c.Members[:1] },
		"at least one voter":         func(c *membership.Change) { c.Members = nil },
		"between 100ms and 24h":      func(c *membership.Change) { c.TTL = 0 },
		"a is named twice":           func(c *membership.Change) { c.Members[1].Name = "a" },
		"use lower-case letters":     func(c *membership.Change) { c.Members[1] = algo.Member{Name: "B"} },
		"is not HOST:PORT":           func(c *membership.Change) { c.Members[1].Addr = "b\x1b:1" },
		"d has to run as a managed ": func(c *membership.Change) { c.Members = append(c.Members, algo.Member{Name: "d", Votes: true}) },
	} {
		change := membership.Change{Base: 3, Members: slices.Clone(base.Members), TTL: ttl}
		edit(&change)
		out := machine(base).Step(membership.Input{Kind: membership.Propose, Change: change, Random: 1})
		if len(out) != 1 || !strings.Contains(fmt.Sprint(out[0].Err), want) || errors.Is(out[0].Err, membership.ErrUndecided) {
			t.Errorf("got %+v, want %q", out, want)
		}
	}
}

func TestLearnsOnlyOfItsCluster(t *testing.T) {
	for _, c := range []algo.Configuration{version(4, 8, "a"), version(4, 7), version(4, 7, "b", "a"), version(2, 7, "a")} {
		if out := machine(version(3, 7, "a", "b")).Step(membership.Input{Kind: membership.Learn, Configuration: c}); len(out) > 0 {
			t.Errorf("%#v leads to %+v", c, out)
		}
	}
}

// A peer without a vote may have joined the recovered cluster, and still have a link to a founder.
func TestFounderLearnsOfNoRecovery(t *testing.T) {
	m, recovered := machine(version(0, 0, "a", "b")), version(1, 9, "b")
	recovered.Recovered = true
	m.Step(membership.Input{Kind: membership.Contact, From: "g"})
	if out := m.Step(membership.Input{Kind: membership.Receive, From: "g", Message: membership.Report{Configuration: recovered}}); len(out) > 0 {
		t.Errorf("got %+v", out)
	}
}

// Nobody would adopt such a value, and every later ballot would have to propose it again.
func TestAcceptsOnlyWhatCanBeAdopted(t *testing.T) {
	for cluster, outputs := range map[uint64]int{7: 2, 8: 0} {
		accept := membership.Accept{Ballot: algo.Stamp{Time: 1, Peer: "a"}, Value: version(4, cluster, "a")}
		if out := machine(version(3, 7, "a")).Step(membership.Input{Kind: membership.Receive, Settled: true, From: "a", Message: accept}); len(out) != outputs {
			t.Errorf("cluster %d: got %+v", cluster, out)
		}
	}
}

func TestBelongs(t *testing.T) {
	recovered := version(1, 9, "a", "b")
	recovered.Recovered = true
	for i, c := range []struct {
		id         algo.MemberID
		open       bool
		own, other algo.Configuration
		want       string
	}{
		{own: version(2, 7, "a"), other: version(0, 0)},
		{own: version(2, 7, "a"), other: version(9, 7, "b")},
		{own: version(0, 0), other: version(9, 7, "a", "b")},
		{own: version(0, 0), other: version(9, 7, "b"), open: true},
		{own: version(0, 0), other: recovered, id: 5},
		{own: version(0, 0), other: recovered, want: "another cluster"},
		{own: version(2, 7, "a"), other: version(9, 8, "a"), want: "another cluster"},
		{own: version(2, 7, "a"), other: version(2, 7, "b"), want: "another version 2"},
		{own: version(0, 0), other: version(9, 7, "b"), want: "a is no member"},
		{own: version(2, 7, "a"), other: version(3, 7), want: "not valid"},
	} {
		if err := membership.Belongs("a", c.id, c.open, c.own, c.other); (err == nil) != (c.want == "") || !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("case %d: got %v, want %q", i, err, c.want)
		}
	}
}

func pinned() algo.Configuration {
	c := version(3, 7, "a")
	c.Members[0].Key, c.Policy = algo.Key{1}, algo.Policy{CA: algo.Key{2}, WantVoters: 3}
	return c
}

func TestBadPolicies(t *testing.T) {
	for want, edit := range map[string]func(*membership.Change){
		"no successor":    func(c *membership.Change) { c.Policy, c.Members[0].Key = algo.Policy{}, algo.Key{} },
		"it has no CA":    func(c *membership.Change) { c.Policy = algo.Policy{} },
		"is empty":        func(c *membership.Change) { c.Members = append(c.Members, algo.Member{Name: "b"}) },
		"listed twice":    func(c *membership.Change) { c.Policy.Clients = []algo.Client{{Name: "x", Key: algo.Key{1}}} },
		"client: ":        func(c *membership.Change) { c.Policy.Clients = []algo.Client{{Name: "X", Key: algo.Key{3}}} },
		"must be odd":     func(c *membership.Change) { c.Policy.WantVoters = 4 },
		"257 invitations": func(c *membership.Change) { c.Policy.Invitations = make([]algo.Invitation, 257) },
	} {
		change := membership.Change{Base: 3, Members: pinned().Members, TTL: ttl, Policy: pinned().Policy}
		edit(&change)
		out := machine(pinned()).Step(membership.Input{Kind: membership.Propose, Change: change, Random: 1})
		if len(out) != 1 || !strings.Contains(fmt.Sprint(out[0].Err), want) {
			t.Errorf("got %+v, want %q", out, want)
		}
	}
}

// Otherwise a revocation would be reported as done when another change has come first.
func TestAnotherPolicyIsAnotherChange(t *testing.T) {
	m, other := machine(pinned()), pinned()
	m.Step(membership.Input{Kind: membership.Propose, Change: membership.Change{Base: 3, Members: other.Members, TTL: ttl, Policy: other.Policy}, Random: 1})
	other.Version, other.Clients = 4, []algo.Client{{Name: "x", Key: algo.Key{3}}}
	out := m.Step(membership.Input{Kind: membership.Learn, Configuration: other})
	if err := out[len(out)-1].Err; !errors.Is(err, membership.ErrSuperseded) {
		t.Errorf("got %v", err)
	}
}

func TestKeepsNoCopyOfAReportedConfiguration(t *testing.T) {
	m := machine(version(3, 7, "a", "b"))
	m.Step(membership.Input{Kind: membership.Contact, From: "b"})
	m.Step(membership.Input{Kind: membership.Receive, From: "b", Message: membership.Report{Configuration: version(3, 7, "a", "b")}})
	if r, _ := m.Report("b"); r.Configuration.Version != 3 || r.Configuration.Members != nil {
		t.Errorf("got %+v", r)
	}
}

func TestMarkStays(t *testing.T) {
	marked := pinned()
	marked.Marked = true
	change := membership.Change{Base: 3, Members: marked.Members, TTL: ttl, Policy: pinned().Policy}
	out := machine(marked).Step(membership.Input{Kind: membership.Propose, Change: change, Random: 1})
	if len(out) != 1 || !errors.Is(out[0].Err, membership.ErrRefused) {
		t.Errorf("a change that drops the mark: %+v", out)
	}
	if membership.Belongs("a", algo.Founder, false, marked, pinned()) == nil {
		t.Error("a version is the same with and without the mark")
	}
}

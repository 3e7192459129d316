package link

import (
	"strings"
	"testing"
	"time"

	"github.com/conchlock/conch/algo"
)

// From version 1 of the configuration on, the handshake compares versions instead of lists.
func TestHandshakeOfVersions(t *testing.T) {
	c := algo.Configuration{Version: 2, Members: []algo.Member{{Name: "a", Votes: true}, {Name: "b"}}, TTL: 5e9, Before: 5e9, Cluster: 7}
	identity := Identity{Cluster: "x", Algorithm: "relay", Follows: true}.In(c)
	a, err := New(Config{Identity: identity, Self: "a", Incarnation: 1}, nil)
	if err != nil {
		t.Fatal(err)
	}
	if h := a.hello("b", 0); h.VersionMin <= versionLegacy {
		t.Errorf("a peer of an earlier version would accept %+v", h)
	}
	first := Identity{Cluster: "x", Algorithm: "relay", Members: Equals("b", "z"), TTL: time.Minute, Follows: true}
	for want, edit := range map[string]func(*Hello){
		"":                  func(h *Hello) { h.Identity = first },
		"upgrade it":        func(h *Hello) { h.Version, h.Identity = versionLegacy, first },
		"b is not managed":  func(h *Hello) { h.Identity, h.Follows = first, false },
		"another cluster":   func(h *Hello) { h.Configuration.Cluster++ },
		"another version 2": func(h *Hello) { h.Configuration.TTL++ },
		"is not valid":      func(h *Hello) { h.Configuration.Members = nil },
		"out of range":      func(h *Hello) { h.TTL = 0 },
		"clocks that drift": func(h *Hello) { h.Drift++ },
	} {
		h := &Hello{Version: Version, VersionMin: VersionMin, Identity: identity, From: "b", To: "a", Incarnation: 1}
		edit(h)
		if r := a.check(h); (r == nil) != (want == "") || r != nil && !strings.Contains(r.Text, want) {
			t.Errorf("got %v, want %q", r, want)
		}
	}
}

// Earlier releases would drop the keys of a configuration, so both sides refuse such a link.
func TestPinnedKeysNeedTheirProtocol(t *testing.T) {
	c := algo.Configuration{
		Version: 2, Members: []algo.Member{{Name: "a", Votes: true, Key: algo.Key{1}}, {Name: "b", Key: algo.Key{2}}}, TTL: 5e9, Before: 5e9, Cluster: 7,
		Policy: algo.Policy{CA: algo.Key{3}, WantVoters: 3},
	}
	a, err := New(Config{Identity: Identity{Cluster: "x", Algorithm: "relay", Follows: true}.In(c), Self: "a", Incarnation: 1}, nil)
	if err != nil {
		t.Fatal(err)
	}
	h := a.hello("a", 0)
	if h.From = "b"; a.check(h) != nil || h.VersionMin != versionPins {
		t.Errorf("%+v: %v", h, a.check(h))
	}
	h.Version, h.VersionMin = versionPins-1, VersionMin
	if r := a.check(h); r == nil || r.Cause != CauseVersion {
		t.Errorf("an earlier release gets %v", r)
	}
}

func TestMarkNeedsItsProtocol(t *testing.T) {
	for _, marked := range []bool{false, true} {
		c := algo.Configuration{
			Version: 2, Members: []algo.Member{{Name: "a", Votes: true, Key: algo.Key{1}}, {Name: "b", Key: algo.Key{2}}}, TTL: 5e9, Before: 5e9, Cluster: 7,
			Policy: algo.Policy{CA: algo.Key{3}, WantVoters: 3, Marked: marked},
		}
		a, err := New(Config{Identity: Identity{Cluster: "x", Algorithm: "relay", Follows: true}.In(c), Self: "a", Incarnation: 1}, nil)
		if err != nil {
			t.Fatal(err)
		}
		h := a.hello("a", 0)
		if h.From = "b"; a.check(h) != nil || (h.VersionMin > versionPresence) != marked {
			t.Errorf("%+v: %v", h, a.check(h))
		}
		h.Version, h.VersionMin = versionPresence, versionPins
		if r := a.check(h); (r != nil) != marked || marked && r.Cause != CauseVersion {
			t.Errorf("marked %t: an earlier release gets %v", marked, r)
		}
	}
}

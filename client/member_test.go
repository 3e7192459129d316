package client

import (
	"errors"
	"testing"

	conchv1 "github.com/conchlock/conch/proto/conch/v1"
)

// Clusters with the same names differ in where their voters are and when these have started.
func TestSucceeds(t *testing.T) {
	at := func(addr, self, voterAt string, incarnation uint64) member {
		return member{target{addr: addr}, &conchv1.Roll{
			Self: &conchv1.Peer{Name: self}, Others: []*conchv1.Peer{{Name: "v", Voter: true, Addr: voterAt, Incarnation: incarnation}},
		}}
	}
	for name, c := range map[string]struct {
		next member
		want bool
	}{
		"the voter has restarted":        {at("b:1", "b", "v:1", 8), true},
		"its address is spelled anew":    {at("b:1", "b", "10.0.0.1:1", 7), true},
		"all have moved behind one name": {at("a:1", "b", "w:1", 8), true},
		"only the names are the same":    {at("b:1", "b", "w:1", 8), false},
	} {
		if got := c.next.succeeds(at("a:1", "a", "v:1", 7)); got != c.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}

// A peer that is not ready grants locks once it is, so equal names are not enough to use it.
func TestUnreadyStranger(t *testing.T) {
	at := func(addr, voterAt, unready string) member {
		return member{target{addr: addr}, &conchv1.Roll{Unready: unready, Others: []*conchv1.Peer{{Name: "v", Voter: true, Addr: voterAt}}}}
	}
	d := &directory{known: new(at("a:1", "v:1", ""))}
	for next, want := range map[member]error{
		at("z:1", "w:1", "no majority"): ErrNoPeer,
		at("z:1", "w:1", ""):            ErrOtherCluster,
		at("b:1", "v:1", "no majority"): nil,
		at("a:1", "w:1", "no majority"): nil,
	} {
		if err := d.admit(next); !errors.Is(err, want) {
			t.Errorf("%s: got %v, want %v", next, err, want)
		}
	}
}

package state_test

import (
	"errors"
	"reflect"
	"strings"
	"testing"

	"go.etcd.io/bbolt"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/algo/membership"
)

// pinned is the record in testdata/version-6/pinned.db.
func pinned() membership.Record {
	c := algo.Configuration{
		Version: 3, TTL: 5e9, Before: 5e9, Floor: 700, Cluster: 9,
		Members: []algo.Member{
			{Name: "a", Addr: "a.example:7400", ClientAddr: "a.example:7420", Votes: true, ID: 42, Key: algo.Key{1, 31: 0xff}},
			{Name: "b", Addr: "b.example:7400", Key: algo.Key{2}, NoVote: true},
			{Name: "c", Addr: "[::1]:7400", Key: algo.Key{3}, Rejoined: true},
		},
		Policy: algo.Policy{
			CA: algo.Key{4}, WantVoters: 5, ReplaceAfter: 600e9,
			Invitations: []algo.Invitation{{Key: algo.Key{5}, Created: 1.8e9, Expires: 1.8e9 + 3600, Uses: 2}, {Key: algo.Key{6}, Created: 1.8e9, Reusable: true}},
			Clients:     []algo.Client{{Name: "billing", Key: algo.Key{7}, Created: 1.8e9 + 1}},
		},
	}
	next, ballot := c, algo.Stamp{Time: 6, Peer: "b", Incarnation: 2}
	next.Version, next.Clients = 4, nil
	return membership.Record{ID: 42, Configuration: c, Value: &next, Promised: ballot, Accepted: ballot}
}

func TestKeysAreKept(t *testing.T) {
	written := t.TempDir()
	s := open(t, written, "a")
	if err := errors.Join(s.KeepMembership(pinned()), s.KeepMembership(pinned())); err != nil {
		t.Fatal(err)
	}
	crash(t, s)
	for _, dir := range []string{written, copyOf(t, "version-6/pinned.db")} {
		s := open(t, dir, "a")
		if r, managed := s.Membership(); !managed || !reflect.DeepEqual(r, pinned()) {
			t.Errorf("managed %t, record %+v", managed, r)
		}
		shut(t, s)
		edit(t, dir, func(b *bbolt.Bucket) error {
			// This is how earlier releases, which would drop the keys, read the name.
			if name := strings.TrimSuffix(string(b.Get([]byte("name"))), " (managed, which needs a later version of Conch)"); name == "a" {
				t.Error("earlier releases accept the directory")
			}
			return nil
		})
	}
}

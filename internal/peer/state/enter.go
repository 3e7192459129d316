package state

import (
	"encoding/json"
	"errors"
	"time"

	"go.etcd.io/bbolt"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/algo/membership"
)

// Enter makes the directory of a peer that founds a cluster, or that a cluster has admitted. The
// record has the version in which that happened. The directory has to be new.
func Enter(dir string, name algo.PeerName, r membership.Record, wall time.Time) error {
	return change(dir, func(tx *bbolt.Tx) error {
		if tx.Bucket(bucket) != nil {
			return errors.New("another peer has used it meanwhile; give each peer its own directory")
		}
		return enter(tx, name, r, wall)
	})
}

// Reenter is Enter for a member that has been admitted with a new key. One transaction replaces all that
// the directory has, so a crash leaves either the old state or the new one.
func Reenter(dir string, name algo.PeerName, r membership.Record, wall time.Time) error {
	return change(dir, func(tx *bbolt.Tx) error {
		_, err := emptyMemos(tx)
		if err = errors.Join(err, tx.DeleteBucket(bucket)); err != nil {
			return err
		}
		return enter(tx, name, r, wall)
	})
}

func enter(tx *bbolt.Tx, name algo.PeerName, r membership.Record, wall time.Time) error {
	if err := initialize(tx, name, uint64(wall.UnixMicro())); err != nil {
		return err
	}
	b := tx.Bucket(bucket)
	if !r.Configuration.HasVote(name, r.ID) { // Only a founder knows that there are no memos.
		incarnation, floor := JoinerNumbers(r)
		if err := errors.Join(markBlank(tx, ""), put(b, keyIncarnation, uint64(incarnation)), put(b, keyFloor, uint64(floor))); err != nil {
			return err
		}
	}
	return putRecord(b, r)
}

// JoinerNumbers returns the numbers with which the directory of an admitted machine begins. They do
// not come from its clock, which is often wrong on a new machine.
//
// The incarnation is above those of all earlier directories of that name: each has joined in an
// earlier version, or has counted from a wall clock, which reaches 2^52 microseconds in 2112. The
// random ID keeps the incarnations of different machines apart.
//
// The floor is zero, because the version that gives the machine a vote brings one (rule V3).
func JoinerNumbers(r membership.Record) (algo.Incarnation, algo.Token) {
	return algo.Incarnation(1<<52 + r.Configuration.Version<<24 + uint64(r.ID)%(1<<20)), 0
}

// Configuration is a configuration of version 1 or later, with the JSON form that a directory has.
type Configuration algo.Configuration

// MarshalJSON implements json.Marshaler.
func (c Configuration) MarshalJSON() ([]byte, error) {
	return json.Marshal(newConfiguration(algo.Configuration(c)))
}

// UnmarshalJSON implements json.Unmarshaler. It refuses a configuration that is not valid.
func (c *Configuration) UnmarshalJSON(text []byte) error {
	var w configuration
	if err := json.Unmarshal(text, &w); err != nil {
		return err
	}
	*c = Configuration(w.read())
	return membership.Check(algo.Configuration(*c))
}

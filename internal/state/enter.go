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
		if err := initialize(tx, name, uint64(wall.UnixMicro())); err != nil {
			return err
		}
		if !r.Configuration.HasVote(name, r.ID) { // Only a founder knows that there are no memos.
			if err := markBlank(tx, ""); err != nil {
				return err
			}
		}
		return putRecord(tx.Bucket(bucket), r)
	})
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

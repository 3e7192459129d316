package join

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/access/invite"
)

// This file has what a directory remembers of the clusters that it has belonged to. Such a cluster may
// live on at other machines, so the directory must not help its founding file to found a second one.

// maxPast bounds keys.Past in a directory with which tests found one cluster after the other.
const maxPast = 64

// past returns the value of keys.Past once the directory's present membership, if any, has ended.
func (k *keys) past() []string {
	if k.State != Joined && k.State != Removed { // A founding that was interrupted has made no cluster.
		return k.Past
	}

	ids := slices.Clone(k.Past)
	add := func(id string) {
		if id != "" && !slices.Contains(ids, id) {
			ids = append(ids, id)
		}
	}
	for _, ca := range k.Authorities {
		add(ca.fingerprint().ID())
	}

	// A member that has left with an earlier release has only these two.
	if k.CA != (algo.Key{}) {
		add(k.CA.ID())
	}
	add(k.Invitation)

	return ids[max(0, len(ids)-maxPast):]
}

// belongedTo reports whether an earlier member in this directory was one of an invitation's cluster.
func (k *keys) belongedTo(i *invite.Invitation) bool {
	return i != nil && (slices.Contains(k.Past, algo.Key(i.CA).ID()) || slices.Contains(k.Past, i.ID()))
}

// inheritPast returns keys.Past for the next member in a directory that has the given keys. Without
// keys, those count that Reuse has set aside. They are still there after a join was killed.
func inheritPast(disk Disk, present keys) []string {
	dir, onDisk := disk.(Directory)
	if present.State != Empty || !onDisk {
		return present.past()
	}

	var old keys
	data, _ := os.ReadFile(filepath.Join(string(dir), File+aside))
	_ = json.Unmarshal(data, &old) // Keys that are missing or damaged name no cluster.
	return old.past()
}

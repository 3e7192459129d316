package join

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/access/invite"
	"github.com/conchlock/conch/internal/peer/state"
	"github.com/conchlock/conch/internal/sys/statedir"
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

	var cas []algo.Key
	for _, ca := range k.Authorities {
		cas = append(cas, ca.fingerprint())
	}

	// A member that has left with an earlier release has only k.CA and k.Invitation.
	return addPast(k.Past, append(cas, k.CA), k.Invitation)
}

// addPast returns a copy of keys.Past with the IDs of further CAs, and that of an invitation. It skips zero values.
func addPast(past []string, cas []algo.Key, invitationID string) []string {
	ids := slices.Clone(past)
	for _, ca := range cas {
		if ca != (algo.Key{}) && !slices.Contains(ids, ca.ID()) {
			ids = append(ids, ca.ID())
		}
	}
	if invitationID != "" && !slices.Contains(ids, invitationID) {
		ids = append(ids, invitationID)
	}
	return ids[max(0, len(ids)-maxPast):]
}

// belongedTo reports whether an earlier member in this directory was one of an invitation's cluster.
func (k *keys) belongedTo(i *invite.Invitation) bool {
	return i != nil && (slices.Contains(k.Past, algo.Key(i.CA).ID()) || slices.Contains(k.Past, i.ID()))
}

// inheritPast returns keys.Past for the next member in a directory that has the given keys. Without
// keys, the files count that Reuse has set aside. They are still there after a join was killed.
func inheritPast(disk Disk, present keys) []string {
	dir, onDisk := disk.(Directory)
	if present.State != Empty || !onDisk {
		return present.past()
	}

	// A missing file names no cluster. If the keys are too damaged to name theirs, the state file may do so.
	data, _ := os.ReadFile(filepath.Join(string(dir), File+aside))
	old := salvageKeys(data)
	contents, _ := state.InspectFile(filepath.Join(string(dir), statedir.DamagedStateFile))

	return addPast(old.past(), []algo.Key{contents.Record.Configuration.CA}, "")
}

// salvageKeys returns the fields of a damaged File that can still be read. It decodes each field by
// itself, because json.Unmarshal stops at a damaged key, and takes nothing from a truncated file.
func salvageKeys(data []byte) keys {
	var k keys
	fields := json.NewDecoder(bytes.NewReader(data))
	_, _ = fields.Token() // the opening brace
	for {
		var value json.RawMessage
		name, errName := fields.Token()
		errValue := fields.Decode(&value)
		if errName != nil || errValue != nil {
			break
		}
		_ = json.Unmarshal(fmt.Appendf(nil, "{%q:%s}", name, value), &k)
	}

	isUndecoded := func(ca privateKey) bool { return ca == privateKey{} }
	k.Authorities = slices.DeleteFunc(k.Authorities, isUndecoded)
	return k
}

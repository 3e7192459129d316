package join

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/access/invite"
	"github.com/conchlock/conch/internal/peer/state"
	"github.com/conchlock/conch/internal/sys/statedir"
)

// This file has what a directory remembers of the clusters that it has belonged to. Such a cluster may
// live on at other machines, so the directory must not help its founding file to found a second one.

// maxPast bounds keys.Past in a directory with which tests found one cluster after the other. It allows
// for the keys of copies, which searchPast cannot tell from those of CAs.
const maxPast = 64 + maxCopies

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

// inheritPast returns keys.Past for whatever replaces the given keys of a directory. Without usable keys,
// it reads a damaged File, and the files that Reuse has set aside. Those remain after a join was killed.
func inheritPast(disk Disk, present keys) []string {
	dir, onDisk := disk.(Directory)
	if present.State != Empty || !onDisk {
		return present.past()
	}

	// A missing file names no cluster. If the keys are too damaged to name theirs, the state file may do so.
	var ids []string
	for _, name := range []string{File + aside, File} {
		data, _ := os.ReadFile(filepath.Join(string(dir), name))
		ids = append(ids, pastOfFile(data)...)
	}
	contents, _ := state.InspectFile(filepath.Join(string(dir), statedir.DamagedStateFile))

	return addPast(ids, []algo.Key{contents.Record.Configuration.CA}, "")
}

// pastOfFile returns keys.Past for the successor of a member whose File was set aside or is damaged.
func pastOfFile(data []byte) []string {
	var old keys
	parsed, _ := statedir.Parse(data) // A file that this release cannot judge is searched, too.
	err := json.Unmarshal(data, &old)
	if err != nil || parsed.State != statedir.Removed {
		return searchPast(data)
	}
	return old.past()
}

// These match the forms in which File names a CA or an invitation.
var (
	storedID          = regexp.MustCompile(`\b[0-9a-f]{12}\b`)
	storedFingerprint = regexp.MustCompile(`\b[0-9a-f]{64}\b`)
	storedKey         = regexp.MustCompile(`[0-9A-Za-z+/]{43}=`)
)

// searchPast finds the IDs in the text of a damaged File, which need not be JSON any more. It also
// finds some that belong to no cluster, such as that of the member's own key. Those match no invitation.
func searchPast(data []byte) []string {
	var cas []algo.Key
	for _, text := range storedKey.FindAll(data, -1) {
		var key privateKey
		err := key.UnmarshalJSON(fmt.Appendf(nil, "%q", text))
		if err == nil {
			cas = append(cas, key.fingerprint())
		}
	}
	for _, text := range storedFingerprint.FindAll(data, -1) {
		var ca algo.Key
		_ = ca.UnmarshalText(text) // The pattern matches only valid fingerprints.
		cas = append(cas, ca)
	}

	return addPast(storedID.FindAllString(string(data), -1), cas, "")
}

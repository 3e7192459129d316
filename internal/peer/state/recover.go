package state

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"go.etcd.io/bbolt"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/algo/membership"
)

// This file makes a new cluster out of the directories of one that has lost its majority for good.

// Plan is a Recovery, and what an operator has to know before agreeing to it.
type Plan struct {
	Recovery
	Peer      algo.PeerName   // the only voter of the new cluster
	Survivors []algo.PeerName // the voters whose directories were given
	Lost      []algo.PeerName // the other voters
	OldCopies []algo.PeerName // the peers whose directories are marked as old copies
	Damaged   []Contents      // the directories whose Damage is not empty
	Undecided uint64          // a version that a directory has accepted and none knows to be in force, or 0
}

// HasMajority reports whether the survivors that may still vote are a majority of the voters. Beside an
// old copy, a voter with damaged records does not count either, because the two may wait for each other.
func (p *Plan) HasMajority() bool {
	voting := slices.DeleteFunc(slices.Clone(p.Survivors), func(name algo.PeerName) bool {
		damaged := slices.ContainsFunc(p.Damaged, func(c Contents) bool { return c.Name == name })
		return slices.Contains(p.OldCopies, name) || damaged && len(p.OldCopies) > 0
	})
	return 2*len(voting) > len(p.Survivors)+len(p.Lost)
}

// PlanRecovery merges the directories of stopped peers, for Recover in the first one. It changes nothing.
//
// Later tokens are above floor, above all that the directories know, and above the wall clock in
// microseconds. The clock stands in for the tokens that only the lost voters knew.
func PlanRecovery(dirs []string, floor algo.Token, wall time.Time) (*Plan, error) {
	left, err := inspectAll(dirs)
	if err != nil {
		return nil, err
	}
	if err := checkSurvivor(left); err != nil {
		return nil, err
	}
	return plan(left, max(floor, algo.Token(max(0, wall.UnixMicro())))), nil
}

// inspectAll reads managed directories of different peers of one cluster.
func inspectAll(dirs []string) (left []Contents, err error) {
	for _, dir := range dirs {
		c, err := Inspect(dir)
		switch {
		case errors.Is(err, fs.ErrNotExist):
			return nil, fmt.Errorf("%s is not the directory of a peer: it has no %s", dir, File)
		case err != nil:
			return nil, err
		case !c.Managed:
			return nil, fmt.Errorf("%s is not managed, so it needs no recovery: start the lost voters again, with empty directories", dir)
		}
		for i, earlier := range left {
			if a, b := earlier.Record.Configuration.Cluster, c.Record.Configuration.Cluster; a != b && a != 0 && b != 0 {
				return nil, fmt.Errorf("%s and %s belong to different clusters, or one of them was recovered already", dirs[i], dir)
			}
			if earlier.Name == c.Name {
				return nil, fmt.Errorf("%s and %s both belong to peer %s", dirs[i], dir, c.Name)
			}
		}
		left = append(left, c)
	}
	return left, nil
}

// checkSurvivor refuses a first directory whose key or CA a later version has withdrawn.
func checkSurvivor(left []Contents) error {
	own := left[0].Record.Configuration
	self, _ := own.Member(left[0].Name)
	if own.PinsKeys() && self.Name == "" {
		return fmt.Errorf("%s was removed from the cluster: give the directory of a member first", left[0].Name)
	}
	for _, c := range left {
		switch later := c.Record.Configuration; {
		case later.PinsKeys() != own.PinsKeys():
			return fmt.Errorf("the directories of %s and %s belong to different clusters", left[0].Name, c.Name)
		case own.PinsKeys() && later.Version > own.Version && (later.CA != own.CA || !later.Pins(algo.MemberKey, string(self.Name), self.Key)):
			return fmt.Errorf("%s has missed version %d, in which its key or its CA is no longer valid: recover at %s instead", self.Name, later.Version, c.Name)
		}
	}
	return nil
}

// plan merges directories into the first one. Later tokens are above floor.
func plan(left []Contents, floor algo.Token) *Plan {
	p := &Plan{Peer: left[0].Name, Recovery: Recovery{Memos: newestMemos(left), Floor: floor}}
	latest := left[0].Record.Configuration
	for _, c := range left {
		if c.Damage != "" {
			p.Damaged = append(p.Damaged, c)
		}
		if c.OldCopy {
			p.OldCopies = append(p.OldCopies, c.Name)
		}
		if known := c.Record.Configuration; known.Version > latest.Version || latest.TTL == 0 {
			latest = known
		}
		p.Floor, p.Bound = max(p.Floor, c.Floor), max(p.Bound, c.Bound)
		if accepted := c.Record.Value; accepted != nil { // It may have come into force.
			p.Floor, p.Bound = max(p.Floor, accepted.Floor), max(p.Bound, accepted.TTL+accepted.TTL/5) // That is the largest drift.
			p.Undecided = max(p.Undecided, accepted.Version)
		}
	}
	for _, m := range p.Memos {
		p.Floor = max(p.Floor, m.Number)
	}
	if p.Undecided <= latest.Version {
		p.Undecided = 0
	}
	for _, voter := range latest.Voters() {
		if slices.ContainsFunc(left, func(c Contents) bool { return c.Name == voter && latest.HasVote(voter, c.Record.ID) }) {
			p.Survivors = append(p.Survivors, voter)
		} else {
			p.Lost = append(p.Lost, voter)
		}
	}
	p.Configuration = alone(left[0], latest)
	for _, c := range left {
		if v := c.Record.Value; v != nil && v.Version > latest.Version && v.Reserves() { // It may have come into force.
			p.Configuration.Marked = true
		}
	}
	return p
}

// newestMemos returns the newest memo of each lock, sorted by lock.
func newestMemos(left []Contents) []algo.LockMemo {
	newest := make(map[string]algo.LockMemo)
	for _, c := range left {
		for _, m := range c.Memos {
			if m.Number > newest[m.Lock].Number {
				newest[m.Lock] = m
			}
		}
	}
	return slices.SortedFunc(maps.Values(newest), func(a, b algo.LockMemo) int { return cmp.Compare(a.Lock, b.Lock) })
}

// alone returns the successor of the latest configuration in which a directory's peer is the only member.
func alone(self Contents, latest algo.Configuration) algo.Configuration {
	now, _ := latest.Member(self.Name)
	before, _ := self.Record.Configuration.Member(self.Name)
	only := algo.Member{Name: self.Name, Addr: cmp.Or(now.Addr, before.Addr), Votes: true, Key: now.Key, ClientAddr: now.ClientAddr}
	// The lost voters may have seen the other invitations used.
	latest.Invitations = slices.DeleteFunc(slices.Clone(latest.Invitations), func(i algo.Invitation) bool { return !i.Reusable })
	return algo.Configuration{Version: latest.Version + 1, Members: []algo.Member{only}, TTL: latest.TTL, Policy: latest.Policy}
}

// Recovery is what is left of a cluster that has lost its majority for good.
type Recovery struct {
	// Configuration has the members and the TTL of the new cluster. Its only voter is the peer of
	// the directory. Its Version is at least 1, and Recover sets the rest.
	Configuration algo.Configuration
	Memos         []algo.LockMemo // Of each lock the newest is kept, these or the directory's.
	Floor         algo.Token      // above all tokens of the old cluster
	Bound         algo.Duration   // for how long a lease of the old cluster may last
}

// Recover makes a directory that of the only voter of a new cluster, which refuses the peers of
// the old one. It changes all or nothing. The next start is as after a crash.
func Recover(dir string, r Recovery) error {
	if _, err := os.Stat(filepath.Join(dir, File)); err != nil {
		return err
	}
	return change(dir, func(tx *bbolt.Tx) error {
		old, err := contents(tx)
		if err != nil {
			return err
		}
		record, err := r.record(old)
		if err != nil {
			return err
		}
		stored, err := openMemos(tx)
		for _, m := range r.Memos {
			if err == nil {
				err = stored.storeNewer(m)
			}
		}
		b := tx.Bucket(bucket)
		former := readFormer(b)
		for _, m := range old.Record.Configuration.Members {
			if _, stays := record.Configuration.Member(m.Name); !stays && !slices.Contains(former, m.Name) {
				former = append(former, m.Name)
			}
		}
		return errors.Join(err, putRecord(b, record), putFormer(b, former),
			put(b, keyFloor, uint64(record.Configuration.Floor)), put(b, keyBound, uint64(max(old.Bound, r.Bound))),
			b.Delete(keyBlank), b.Delete(keyOldCopy), b.Delete(keyStop), b.Delete(keyOutlived))
	})
}

// record returns the first record of the new cluster.
func (r *Recovery) record(old Contents) (membership.Record, error) {
	id, c := NewID(), r.Configuration
	c.Version, c.Before, c.Floor = cmp.Or(c.Version, 1), c.TTL, max(old.Floor, r.Floor)
	c.Cluster, c.Recovered, c.Members = uint64(NewID()), true, nil
	for _, m := range r.Configuration.Members {
		if m.ID = 0; m.Votes {
			m.ID = id
		}
		c.Members = append(c.Members, m)
	}
	if len(c.Voters()) != 1 || !c.HasVote(old.Name, id) {
		return membership.Record{}, fmt.Errorf("its peer, %s, has to be the only voter", old.Name)
	}
	return membership.Record{ID: id, Configuration: c}, membership.Check(c)
}

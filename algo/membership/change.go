package membership

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/conchlock/conch/algo"
)

// Limits of a configuration.
const (
	MinTTL     algo.Duration = 100e6       // 100 ms
	MaxTTL     algo.Duration = 24 * 3600e9 // a day
	MaxMembers               = 1024
	MaxAddr                  = 300 // bytes
)

// RandomID turns random bits into the ID of a directory or a cluster. It is never 0, and is exact
// as a number in JSON.
func RandomID(bits uint64) uint64 { return 1 + bits%(1<<53-1) }

// Change describes the configuration that is to follow a version.
type Change struct {
	Base    uint64        // the version on which it rests
	Members []algo.Member // all of them, in any order; their IDs are ignored
	TTL     algo.Duration
	Policy  algo.Policy
	// Completes, if set, is asked before an undecided change is completed in place of this one. An
	// error ends the proposal, and leaves that change undecided. It must not block.
	Completes func(algo.Configuration) error
}

// successor returns the configuration that a change asks for.
func (m *Machine) successor(c Change, random uint64) (algo.Configuration, error) {
	base := m.record.Configuration
	switch {
	case !m.managed:
		return base, fmt.Errorf("%s is not managed", m.self)
	case c.Base != base.Version:
		return base, fmt.Errorf("%s knows only version %d, not %d", m.self, base.Version, c.Base)
	}
	next := base
	next.Policy = c.Policy
	next.Version, next.TTL, next.Before, next.Cluster = base.Version+1, c.TTL, base.TTL, cmp.Or(base.Cluster, random)
	next.Members = slices.SortedFunc(slices.Values(c.Members), func(a, b algo.Member) int { return cmp.Compare(a.Name, b.Name) })
	for i := range next.Members {
		var err error
		if next.Members[i].ID, err = m.identify(next.Members[i]); err != nil {
			return base, err
		}
	}
	return next, follows(base, next)
}

// identify returns the ID that a member has in the next version. A voter keeps its own, and a new
// one gets that of the directory with which it runs (rule A6).
func (m *Machine) identify(member algo.Member) (algo.MemberID, error) {
	base := m.record.Configuration
	old, _ := base.Member(member.Name)
	switch r, known := m.Report(member.Name); {
	case !member.Votes:
		return 0, nil
	case old.Votes:
		return old.ID, nil
	case !known || !r.Managed:
		return 0, fmt.Errorf("%s has to run as a managed peer, and to answer, before it gets a vote", member.Name)
	default:
		return r.ID, nil
	}
}

// follows returns an error unless next may be the successor of base (rule A1).
func follows(base, next algo.Configuration) error {
	if err := Check(next); err != nil {
		return err
	}
	sameCluster := next.Cluster == cmp.Or(base.Cluster, next.Cluster) && next.Recovered == base.Recovered && next.PinsKeys() == base.PinsKeys()
	if !sameCluster || next.Version != base.Version+1 || next.Before != base.TTL || next.Floor < base.Floor {
		return fmt.Errorf("it is no successor of version %d", base.Version)
	}
	if base.Reserves() && !next.Reserves() {
		return errors.New("a cluster that allows reservations does so for good")
	}
	if changed := append(lostVotes(base, next), lostVotes(next, base)...); len(changed) > 1 {
		return fmt.Errorf("only one voter can come or go at a time, and this changes %s", algo.JoinNames(changed))
	}
	return nil
}

// lostVotes lists the voters of a that are none in b.
func lostVotes(a, b algo.Configuration) (names []algo.PeerName) {
	for _, m := range a.Members {
		if m.Votes && !b.HasVote(m.Name, m.ID) {
			names = append(names, m.Name)
		}
	}
	return names
}

// sameChange reports whether two configurations differ only in what the proposer does not choose.
func sameChange(a, b algo.Configuration) bool {
	return a.Version == b.Version && a.TTL == b.TTL && slices.Equal(a.Members, b.Members) && a.Policy.Equal(b.Policy)
}

// Check returns an error unless c is a valid configuration of version 1 or later. Whatever comes
// from a disk or another peer has to pass it.
func Check(c algo.Configuration) error {
	switch {
	case c.Version == 0 || c.Version > uint64(algo.MaxTime) || c.Cluster == 0 || c.Floor > algo.Token(algo.MaxTime):
		return errors.New("its version, its cluster or its floor is out of range")
	case min(c.TTL, c.Before) < MinTTL || max(c.TTL, c.Before) > MaxTTL:
		return errors.New("the TTL must be between 100ms and 24h")
	case len(c.Members) > MaxMembers:
		return fmt.Errorf("it has %d members, and at most %d are allowed", len(c.Members), MaxMembers)
	case len(c.Voters()) == 0:
		return errors.New("a cluster needs at least one voter")
	}
	for i, m := range c.Members {
		switch err := m.Name.Check(); {
		case err != nil:
			return err
		case i > 0 && c.Members[i-1].Name >= m.Name:
			return fmt.Errorf("%s is named twice, or out of order", m.Name)
		case m.ID == Nobody:
			return fmt.Errorf("%s has no valid ID", m.Name)
		}
		for _, addr := range []string{m.Addr, m.ClientAddr} {
			if len(addr) > MaxAddr || strings.ContainsFunc(addr, func(r rune) bool { return r <= ' ' || r > '~' }) {
				return fmt.Errorf("the address of %s, %.80q, is not HOST:PORT", m.Name, addr)
			}
		}
	}
	return checkPolicy(c)
}

// Belongs returns an error unless a peer that is in version own can be in one cluster with a peer
// that shows other (rule A8). One of the two versions is not 0. The error reads as a statement about
// the other peer.
//
// Version 0 has no cluster ID. So that a wrong address draws no peer into a foreign cluster, a closed
// one has to name it first.
func Belongs(self algo.PeerName, id algo.MemberID, open bool, own, other algo.Configuration) error {
	if other.Version == 0 {
		return nil // The other peer decides.
	}
	if err := Check(other); err != nil {
		return fmt.Errorf("shows a configuration that is not valid: %w", err)
	}
	const start = "start the peer that does not belong with an empty directory, or correct the address"
	switch _, named := other.Member(self); {
	case own.Version > 0 && own.Cluster != other.Cluster, own.Version == 0 && id == algo.Founder && other.Recovered:
		return errors.New("belongs to another cluster of the same name, or one of the two was recovered: " + start)
	case own.Version == 0 && other.PinsKeys():
		return errors.New("belongs to a cluster that machines join by invitation: run conch join with an empty directory")
	case own.Version == other.Version && !sameChange(own, other):
		return fmt.Errorf("has another version %d of the configuration: %s", own.Version, start)
	case own.Version == 0 && !open && !named:
		return fmt.Errorf("is in version %d of the configuration, of which %s is no member: add it with conch voters add", other.Version, self)
	}
	return nil
}

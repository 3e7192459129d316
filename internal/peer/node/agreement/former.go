package agreement

import (
	"slices"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/algo/membership"
)

// The certificate of a removed peer stays valid, and clients may use the certificates of peers that
// were never members. To tell the two apart, each peer remembers the names of former members, and
// tells them to the others. No algorithm reads them.

const (
	// maxFormer bounds the former members that are remembered. The earliest are forgotten first.
	maxFormer = membership.MaxMembers
	// maxWarned bounds the names that Excludes warns of.
	maxWarned = 100
)

// Excludes reports whether a client is to be refused because it has the certificate of a former
// member. That is never so in an open cluster. It warns once of a name that was never a member.
func (a Agreement) Excludes(name algo.PeerName) bool {
	s := a.s
	s.env.Turn.Lock()
	defer s.env.Turn.Unlock()

	if !s.LeavesOut(name) {
		return false
	}
	if slices.Contains(s.former, name) {
		return true
	}

	if len(s.warned) < maxWarned && !slices.Contains(s.warned, name) {
		s.warned = append(s.warned, name)
		s.env.Logger.Warn("a client uses the certificate of a peer that is not a member: give it one of its own, with conch tls issue NAME --program", "certificate", name)
	}
	return false
}

// Former returns the names of former members. The list must not be changed.
func (a Agreement) Former() []algo.PeerName {
	a.s.env.Turn.Lock()
	defer a.s.env.Turn.Unlock()
	return a.s.former
}

// LearnFormer is told of the former members that another peer knows. The names need not be valid.
func (a Agreement) LearnFormer(names []algo.PeerName) {
	s := a.s
	s.env.Turn.Lock()
	defer s.env.Turn.Unlock()
	if s.node.Err() == nil && s.config.Version > 0 {
		s.keepFormer(s.config, names[:min(len(names), maxFormer)])
	}
}

// keepFormer remembers those of the names that are no members of c.
func (s *State) keepFormer(c algo.Configuration, names []algo.PeerName) {
	if s.env.Setup.Open {
		return
	}

	all := slices.Clip(s.former) // Callers of Former still read it.
	for _, name := range names {
		_, member := c.Member(name)
		if !member && name.Check() == nil && !slices.Contains(all, name) {
			all = append(all, name)
		}
	}
	if len(all) == len(s.former) {
		return
	}
	s.former = all[max(0, len(all)-maxFormer):]

	if !s.cfg.Managed {
		return
	}
	if err := s.cfg.Disk.KeepFormer(s.former); err != nil {
		s.env.Logger.Warn("after a restart, this peer may accept a removed peer as a client", "error", err)
	}
	s.node.ReadClock() // The disk takes its time.
}

// memberNames lists the members of a configuration.
func memberNames(c algo.Configuration) (names []algo.PeerName) {
	for _, m := range c.Members {
		names = append(names, m.Name)
	}
	return names
}

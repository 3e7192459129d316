package node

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
func (n *Node) Excludes(name algo.PeerName) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	a := &n.agreement
	if !n.unlisted(name) {
		return false
	}
	if slices.Contains(a.removed, name) {
		return true
	}
	if len(a.warned) < maxWarned && !slices.Contains(a.warned, name) {
		a.warned = append(a.warned, name)
		n.cfg.Logger.Warn("a client uses the certificate of a peer that is not a member: give it one of its own, with conch tls issue NAME --program", "certificate", name)
	}
	return false
}

// unlisted reports whether the agreed list of members leaves out another peer. n.mu is held.
func (n *Node) unlisted(name algo.PeerName) bool {
	return n.agreement.config.Version > 0 && !n.cfg.Setup.Open && name != n.self && !n.member(name)
}

// Former implements Learner.
func (n *Node) Former() []algo.PeerName {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.agreement.removed
}

// LearnFormer implements Learner.
func (n *Node) LearnFormer(names []algo.PeerName) {
	n.mu.Lock()
	defer n.unlock()
	if !n.ended && n.agreement.config.Version > 0 {
		n.keepFormer(n.agreement.config, names[:min(len(names), maxFormer)])
	}
}

// keepFormer remembers those of the names that are no members of c. n.mu is held.
func (n *Node) keepFormer(c algo.Configuration, names []algo.PeerName) {
	a := &n.agreement
	all := slices.Clip(a.removed) // Callers of Former still read it.
	for _, name := range names {
		if _, member := c.Member(name); !member && name.Check() == nil && !slices.Contains(all, name) {
			all = append(all, name)
		}
	}
	if n.cfg.Setup.Open || len(all) == len(a.removed) {
		return
	}
	a.removed = all[max(0, len(all)-maxFormer):]
	if !n.cfg.Agreement.Managed {
		return
	}
	if err := n.cfg.Agreement.Disk.KeepFormer(a.removed); err != nil {
		n.cfg.Logger.Warn("after a restart, this peer may accept a removed peer as a client", "error", err)
	}
	n.readClock() // The disk takes its time.
}

// memberNames lists the members of a configuration.
func memberNames(c algo.Configuration) (names []algo.PeerName) {
	for _, m := range c.Members {
		names = append(names, m.Name)
	}
	return names
}

package node

import (
	"fmt"
	"slices"
	"time"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/algo/membership"
	"github.com/conchlock/conch/internal/hold/lease"
	"github.com/conchlock/conch/internal/trace"
)

// This file puts a configuration in force: on disk, in the process, and for the links.

// Promised returns for how long a promise binds the next incarnation: a lease, by a clock that is
// as fast as may be.
func Promised(ttl algo.Duration, drift int64) algo.Duration {
	return ttl + algo.Duration(float64(ttl)*2*float64(drift)/1e6) + 1
}

// TTL returns the TTL in force. It does not take n.mu. The next incarnation honours a promise
// of this length.
func (n *Node) TTL() algo.Duration { return algo.Duration(n.agreement.ttl.Load()) }

// Drift returns the bound on the difference of two clocks' rates, in parts per million.
func (n *Node) Drift() int64 { return n.cfg.Setup.Drift }

// Voters returns the voters in force, sorted, and their version. The list must not be changed.
func (n *Node) Voters() (voters []algo.PeerName, version uint64) {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.cfg.Setup.Voters, n.agreement.config.Version
}

// IsMember reports whether the configuration names a peer. Others come and go, if there are any.
func (n *Node) IsMember(name algo.PeerName) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.member(name)
}

func (n *Node) member(name algo.PeerName) bool {
	_, named := n.agreement.config.Member(name)
	return named || slices.Contains(n.cfg.Setup.Voters, name)
}

// margin returns how long before its deadline a hold ends. It has to fit the leases of a shorter
// TTL for as long as there are any.
func (n *Node) margin() algo.Duration {
	if a := &n.agreement; n.now < a.young {
		return lease.Margin(min(a.config.TTL, a.config.Before))
	}
	return lease.Margin(n.cfg.Setup.TTL)
}

// keep syncs a record, and reports whether that has worked. A voter that cannot keep an answer
// gives none, and goes on. A peer that cannot keep a new version fails, as it does for the floor.
func (n *Node) keep(r membership.Record) bool {
	a, cfg, c := &n.agreement, &n.cfg.Agreement, r.Configuration
	defer n.readClock() // The disk takes its time.
	if c.Version > a.config.Version {
		n.keepFormer(c, memberNames(a.config))
	}
	var err error
	if bound := Promised(max(c.TTL, c.Before), n.cfg.Setup.Drift); c.Version > a.config.Version && bound > a.bound {
		a.bound, err = bound, cfg.Disk.Bind(bound)
	}
	if err == nil && cfg.Managed {
		err = cfg.Disk.KeepMembership(r)
	}
	switch {
	case err == nil:
	case c.Version > a.config.Version:
		n.fail(fmt.Errorf("keep version %d of the configuration: %w", c.Version, err))
	default:
		n.cfg.Logger.Warn("this voter cannot take part in a change of the configuration", "error", err)
	}
	return err == nil
}

// adopt puts a version in force that is on disk.
func (n *Node) adopt(c algo.Configuration) {
	a := &n.agreement
	for _, m := range a.config.Members {
		if _, stays := c.Member(m.Name); !stays && n.peers[m.Name] != nil {
			a.former = append(a.former, m.Name)
			if !n.cfg.Setup.Open {
				n.peers[m.Name].gone = true
				n.part(m.Name)
			}
		}
	}
	a.lapses = max(a.lapses, n.now.Add(Promised(max(a.config.TTL, c.Before), n.cfg.Setup.Drift)))
	a.config, a.young = c, n.now.Add(2*c.Before)
	n.cfg.Setup.Voters, n.cfg.Setup.TTL = c.Voters(), c.TTL
	a.ttl.Store(int64(c.TTL))
	a.cluster.Store(c.Cluster)
	a.marked.Store(c.Marked)
	n.admitMembers()
	why := fmt.Sprintf("adopts version %d of the configuration: the voters are %v, and the TTL is %s", c.Version, c.Voters(), time.Duration(c.TTL))
	n.step(algo.Input{Kind: algo.Adopt, Configuration: &c}, trace.Event{Kind: trace.Note, Reason: why})
	n.beginStoreWatch()
	select {
	case a.adopted <- struct{}{}:
	default:
	}
}

// ClusterID returns the Cluster of the configuration in force. It does not take n.mu.
func (n *Node) ClusterID() uint64 { return n.agreement.cluster.Load() }

// Reserves reports whether the configuration in force allows reservations. It does not take n.mu.
func (n *Node) Reserves() bool { return n.agreement.marked.Load() }

// admitMembers makes all members known.
func (n *Node) admitMembers() {
	for _, m := range n.agreement.config.Members {
		if m.Name != n.self && n.peers[m.Name] == nil {
			n.peers[m.Name] = &peer{since: time.Now(), reason: noContact}
		}
	}
}

// beginStoreWatch starts watchStore, once, if this peer is a voter.
func (n *Node) beginStoreWatch() {
	if n.leaser != nil && !n.agreement.stocks && slices.Contains(n.cfg.Setup.Voters, n.self) {
		n.agreement.stocks = true
		n.memos.work.Go(n.watchStore)
	}
}

// shortenBound lowers the bound once all longer leases are over. From then on, a crash costs only
// the present TTL.
func (n *Node) shortenBound() {
	a, needed := &n.agreement, Promised(n.cfg.Setup.TTL, n.cfg.Setup.Drift)
	if a.bound <= needed || n.now < a.lapses || a.config.Version > 0 && n.now < n.settles() {
		return
	}
	a.bound = needed
	if err := n.cfg.Agreement.Disk.Bind(a.bound); err != nil {
		n.cfg.Logger.Warn("after a crash, this peer will still wait for its earlier, longer TTL", "error", err)
	}
	n.readClock()
}

// follow tells the links of each new version, until the node ends. That cannot be done under n.mu.
func (n *Node) follow() {
	for {
		select {
		case <-n.done:
			return
		case <-n.agreement.adopted:
		}
		for _, name := range n.relink() {
			n.Leave(name, "it is no member any more, and is not there")
		}
	}
}

// relink brings the links up to date. It returns the former members of an open cluster that are
// absent: the others stay as peers that come and go.
func (n *Node) relink() (absent []algo.PeerName) {
	a, links := &n.agreement, n.cfg.Agreement.Links
	a.changing.Lock()
	defer a.changing.Unlock()
	n.mu.Lock()
	defer n.mu.Unlock()
	for len(a.former) > 0 {
		name := a.former[0]
		a.former = a.former[1:]
		switch p := n.peers[name]; {
		case p == nil:
		case p.gone: // Even if it is a member again by now, the process needs a new link.
			n.mu.Unlock()
			links.Expel(name)
			n.mu.Lock()
			delete(n.peers, name)
			n.cfg.History.Removed(string(name))
		case !p.up && !n.member(name) && (!p.found || p.suspected != ""):
			absent = append(absent, name)
		}
	}
	n.admitMembers()
	n.move()
	c := a.config
	n.mu.Unlock()
	links.Adopt(c)
	n.mu.Lock()
	return absent
}

package contacts

import (
	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/trace"
)

// This file adds peers to the table and removes them, as discovery and the configuration say. Join,
// Suspect and Leave must be called one after the other.

// Join takes note that there is a peer; why is for the record. If that peer comes and goes, the
// transport looks for it from now on.
func (all Peers) Join(name algo.PeerName, why string) {
	s := all.s
	s.changing.Lock()
	defer s.changing.Unlock()

	s.env.Turn.Lock()
	needsLink := s.markFound(name, why)
	s.env.Turn.Unlock()

	if needsLink {
		s.cfg.Transport.Add(name)
	}
}

// markFound reports whether the transport has to look for the peer.
func (s *State) markFound(name algo.PeerName, why string) (needsLink bool) {
	if s.node.Closing() || name == s.env.Setup.Self {
		return false
	}

	p, comesAndGoes := s.peers[name], s.comesAndGoes(name)
	if p == nil && !comesAndGoes {
		return false
	}
	if p == nil {
		p = newPeer()
		s.peers[name] = p
	}

	p.suspected, p.found = "", true
	s.Notify()
	s.node.Record(trace.Event{Kind: trace.Join, Other: name, Reason: why})
	return comesAndGoes
}

func (s *State) comesAndGoes(name algo.PeerName) bool {
	return s.env.Setup.Open && !s.agreement.IsMember(name)
}

// Suspect takes note that discovery takes a peer for dead. That is only a hint for people: what counts
// is whether its link is up.
func (all Peers) Suspect(name algo.PeerName, why string) {
	s := all.s
	s.env.Turn.Lock()
	defer s.env.Turn.Unlock()

	p := s.peers[name]
	if p == nil || s.node.Closing() {
		return
	}
	p.suspected = why
	s.Notify()
	s.node.Record(trace.Event{Kind: trace.Suspect, Other: name, Reason: why, Expected: p.away})
}

// Leave takes note that a peer has left. One that comes and goes is forgotten: first the process is
// told, and then its link ends.
func (all Peers) Leave(name algo.PeerName, why string) {
	s := all.s
	s.changing.Lock()
	defer s.changing.Unlock()

	s.env.Turn.Lock()
	gone := s.markLeft(name, why)
	s.env.Turn.Unlock()
	if !gone {
		return
	}

	if s.agreement.Follows() {
		s.cfg.Links.Expel(name) // The links may still take it for a member.
	} else {
		s.cfg.Transport.Remove(name)
	}

	s.env.Turn.Lock()
	defer s.env.Turn.Unlock()
	s.remove(name)
	s.Notify()
}

func (s *State) remove(name algo.PeerName) {
	delete(s.peers, name)
	s.cfg.Removed(string(name))
}

// markLeft reports whether the peer is to be forgotten.
func (s *State) markLeft(name algo.PeerName, why string) (gone bool) {
	p := s.peers[name]
	if p == nil || s.node.Closing() {
		return false
	}

	s.node.EndExpired()
	p.suspected, p.gone = why, s.comesAndGoes(name)
	s.Notify()

	e := trace.Event{Kind: trace.Leave, Other: name, Reason: why}
	if !p.gone {
		s.node.Record(e)
		return false
	}
	s.agreement.Forget(name)
	s.node.Step(algo.Input{Kind: algo.Leave, From: name}, e)
	return true
}

// Adopt brings the table up to date with a new version. The links follow after the turn.
func (s *State) Adopt(before, now algo.Configuration) {
	for _, m := range before.Members {
		p := s.peers[m.Name]
		if _, stays := now.Member(m.Name); stays || p == nil {
			continue
		}

		s.former = append(s.former, m.Name)
		if !s.env.Setup.Open {
			p.gone = true
			s.agreement.Forget(m.Name)
		}
	}
	s.addMembers(now)

	select {
	case s.adopted <- struct{}{}:
	default:
	}
}

func (s *State) addMembers(c algo.Configuration) {
	for _, m := range c.Members {
		if m.Name != s.env.Setup.Self && s.peers[m.Name] == nil {
			s.peers[m.Name] = newPeer()
		}
	}
}

// Start starts the goroutine that tells the links of each new version. The transport must have started.
func (s *State) Start() {
	if s.agreement.Follows() {
		s.follower.Go(s.Public().follow)
	}
}

// Wait waits for that goroutine, once the node has ended. Call it outside a turn.
func (s *State) Wait() { s.follower.Wait() }

func (all Peers) follow() {
	for {
		select {
		case <-all.s.env.Done:
			return
		case <-all.s.adopted:
		}

		for _, name := range all.relink() {
			all.Leave(name, "it is no member any more, and is not there")
		}
	}
}

// relink brings the links up to date. It returns the former members of an open cluster that are
// absent. The others stay, as peers that come and go.
func (all Peers) relink() (absent []algo.PeerName) {
	s := all.s
	s.changing.Lock()
	defer s.changing.Unlock()

	// The list may grow while a link ends, because that happens between two turns.
	s.env.Turn.Lock()
	for len(s.former) > 0 {
		name := s.former[0]
		s.former = s.former[1:]

		switch p := s.peers[name]; {
		case p == nil:
		case p.gone:
			// Even if it is a member again by now, the process needs a new link.
			s.env.Turn.Unlock()
			s.cfg.Links.Expel(name)
			s.env.Turn.Lock()
			s.remove(name)
		case p.isAbsent() && !s.agreement.IsMember(name):
			absent = append(absent, name)
		}
	}

	c := s.agreement.Configuration()
	s.addMembers(c)
	s.Notify()
	s.env.Turn.Unlock()

	s.cfg.Links.Adopt(c)
	return absent
}

// isAbsent reports whether neither the links nor discovery see the peer.
func (p *peer) isAbsent() bool {
	discovered := p.found && p.suspected == ""
	return !p.up && !discovered
}

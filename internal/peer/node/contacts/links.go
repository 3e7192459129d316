package contacts

import (
	"context"
	"slices"
	"time"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/trace"
)

// This file follows what the transport says about the links.

// Packet is a message on its way between two peers, with what the runtime
// adds to it.
type Packet struct {
	// Number counts the packets of one incarnation of the sender over all its
	// links, from 1. With the sender's name and incarnation it is the
	// message's id in traces; and because it grows along every link, links
	// use it to put aside doubles and to say how far they have heard.
	Number  uint64
	Time    algo.Time // the sender's Lamport clock at the event that sent it
	Lock    string    // the lock it is about; empty if about no single one
	Message algo.Message
	Upkeep  bool // no entry needs it
	Late    bool // it is not urgent: the link may keep it for a moment, to send it with others
}

// Link is one end of the way between two incarnations.
type Link interface {
	// Send queues p. It never blocks and never fails: what cannot be
	// delivered because the link has ended is given to node.Handler.Dropped.
	// Calls must come in the order of Packet.Number.
	Send(p Packet)
}

// Contact is what the handshake of a new link has brought to light.
type Contact struct {
	Peer        algo.PeerName
	Incarnation algo.Incarnation // to which the link leads
	Clock       algo.Time        // where the Lamport clock of that incarnation started
	KnewMe      bool             // it has known an earlier incarnation of this peer, and has not removed it since
	Follows     bool             // it can adopt versions of the configuration
	Abstains    time.Duration    // for how much longer it grants no votes; 0 if that is not known
	Release     string           // see release.Reported
	Link        Link
}

// Has reports whether a peer is in the table, even if it is gone.
func (s *State) Has(name algo.PeerName) bool { return s.peers[name] != nil }

// Link returns the present link to a peer, or nil, and the incarnation to which it leads.
func (s *State) Link(name algo.PeerName) (link Link, to algo.Incarnation, gone bool) {
	p := s.peers[name]
	if p == nil {
		return nil, 0, false
	}
	return p.link, p.incarnation, p.gone
}

// SetLink replaces the link to a peer that is in the table. It reports whether the process has to
// hear of the contact, which it does unless the peer is gone.
func (s *State) SetLink(c Contact) (tell bool) {
	p := s.peers[c.Peer]
	if p.incarnation != 0 && p.incarnation != c.Incarnation {
		p.restarted = s.node.Now()
	}
	p.incarnation, p.link, p.release = c.Incarnation, c.Link, c.Release
	p.sent, p.heard = nil, nil
	if p.gone {
		return false
	}

	p.suspected = ""
	p.told = true // For the process, a contact also means that the peer is up.
	if !p.up {
		p.reason = "its links are being set up" // The old reason is then news if it comes again.
	}
	s.Notify()
	return true
}

// NoteHandshake takes note of what a peer has said about itself at a contact. Call it after SetLink.
func (s *State) NoteHandshake(c Contact) {
	p := s.peers[c.Peer]
	p.follows = c.Follows
	p.abstains = s.node.Now().Add(algo.Duration(c.Abstains))
	if c.Abstains > 0 {
		s.nextVote = min(s.nextVote, p.abstains)
	}
}

// SetUp notes that the way to a peer is up, or why it is down. It reports whether that is a change.
func (s *State) SetUp(name algo.PeerName, up bool, reason string, away bool) (changed bool) {
	p := s.peers[name]
	if p == nil || p.gone {
		return false
	}
	if p.up == up && p.reason == reason {
		return false
	}

	if p.up != up {
		p.since, p.recorded = time.Now(), nil
	}
	p.up, p.reason = up, reason
	p.away = !up && (p.away || away)
	s.Notify()
	return true
}

// TellUp passes a change by SetUp on to the process, if there was contact. While a peer is down, its
// reasons may alternate, as when nobody answers and then nobody knows the way. Only a new reason is
// worth an event, and none is worth a step.
func (s *State) TellUp(name algo.PeerName) {
	p := s.peers[name]
	in := algo.Input{Kind: algo.Down, From: name}
	e := trace.Event{Kind: trace.LinkDown, Other: name, Reason: p.reason, Expected: s.MayBeAway(name)}
	if p.up {
		in.Kind, e.Kind = algo.Up, trace.LinkUp
	}

	isNew := p.noteReason()
	switch {
	case p.link != nil && p.told != p.up:
		p.told = p.up
		s.node.Step(in, e)
	case isNew:
		s.node.Record(e)
	}
}

// maxRecorded bounds peer.recorded.
const maxRecorded = 8

// noteReason counts the present reason as recorded, and reports whether it is new.
func (p *peer) noteReason() (isNew bool) {
	if slices.Contains(p.recorded, p.reason) {
		return false
	}
	if len(p.recorded) == maxRecorded {
		p.recorded = nil
	}
	p.recorded = append(p.recorded, p.reason)
	return true
}

// Reach asks for links to those of the peers that are linked only on demand, and waits until they
// are up or ctx ends. What is known of such a peer is worth nothing without a link.
func (all Peers) Reach(ctx context.Context, names ...algo.PeerName) {
	for {
		changed := all.Changed()
		up := all.connect(names)
		if up {
			return
		}

		select {
		case <-changed:
		case <-ctx.Done():
			return
		case <-all.s.env.Done:
			return
		}
	}
}

// connect asks for links on demand, and reports whether all of them are up.
func (all Peers) connect(names []algo.PeerName) (up bool) {
	s := all.s
	s.env.Turn.Lock()
	defer s.env.Turn.Unlock()

	up = true
	for _, name := range names {
		if p := s.peers[name]; p != nil && s.cfg.Transport.OnDemand(name) {
			s.cfg.Transport.Connect(name)
			up = up && p.up
		}
	}
	return up
}

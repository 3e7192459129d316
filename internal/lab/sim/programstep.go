package sim

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/conchlock/conch/algo"
)

// deed is a kind of Program step. In such a step, Other is the number of the program.
type deed uint8

const (
	unlocks    deed = iota // the program sends its unlock, and is out
	writes                 // it sends the next memo
	reads                  // it asks for the memo
	downgrades             // it keeps only Share, and sends that
	moves                  // it sends its ticket to Peer
	issues                 // the holder of Lock at Peer asks for a ticket, and becomes the program
	arrives                // its oldest call to Peer arrives
	letsGo                 // Peer stops carrying its hold
	revokes                // its hold is ended by force at Peer; the program takes no notice
	repeats                // Peer is shown the move that was accepted last
	replays                // Peer is shown the move before that
	guesses                // Peer is shown the next move, with a wrong key
	forges                 // Peer is shown the next move, with a huge token
)

var deedNames = [...]string{
	"unlock", "write", "read", "downgrade", "move", "issue", "arrive", "let-go", "revoke", "repeat", "replay", "guess", "forge",
}

// programStep returns a step of the program with a number.
func programStep(key uint64, what deed, peer int) Step {
	return Step{Op: Program, deed: what, Peer: uint8(peer), Other: uint8(key)}
}

// carrierTicket returns the ticket under which peer i carries the hold of a program, or nil.
func (n *Network) carrierTicket(i int, p *program) *algo.Ticket {
	return n.peers[i].carrying(n.locks[p.lock], p.ticket.Number)
}

// refuseProgram says why a Program step is not possible.
func (n *Network) refuseProgram(s Step) string {
	i, p := int(s.Peer), n.program(uint64(s.Other))
	_, carrier := n.peers[i].process.(algo.Carrier)
	switch {
	case !carrier:
		return "this algorithm has no tickets"
	case s.deed == issues && (p != nil || n.peers[i].phase[s.Lock] != inside):
		return "it takes a new number, and a holder at that peer"
	case s.deed == issues:
	case p == nil:
		return "there is no such program: write issue first"
	case s.deed <= moves && !n.believes(p):
		return "its hold has ended"
	case (s.deed == moves || s.deed >= repeats) && !p.issued:
		return "it has no ticket yet"
	case (s.deed == writes || s.deed == reads) && (!n.Memos || !p.carried):
		return "it takes memos, and a peer that carries the hold"
	case (s.deed == writes || s.deed == downgrades) && !p.ticket.Share.Whole():
		return "it shares the lock"
	case s.deed == downgrades && (s.Share.Whole() || !p.carried):
		return "it takes a share, and a peer that carries the hold"
	case s.deed == arrives && p.callTo(i) < 0:
		return "nothing is on its way"
	case (s.deed == letsGo || s.deed == revokes) && n.carrierTicket(i, p) == nil:
		return "that peer does not carry the hold"
	}
	return ""
}

// doProgram takes a Program step.
func (n *Network) doProgram(s Step) (Event, error) {
	i, p := int(s.Peer), n.program(uint64(s.Other))
	switch s.deed {
	case unlocks:
		p.lease = lease{}
		p.send(algo.Input{Kind: algo.Release})
	case writes:
		p.send(algo.Input{Kind: algo.Write, Memo: n.memos[p.lock].next(n.Removes)})
	case reads:
		p.send(algo.Input{Kind: algo.Read})
	case downgrades:
		p.ticket.Share = s.Share
		p.send(algo.Input{Kind: algo.Downgrade, Share: s.Share})
	case moves:
		p.ticket.Move++
		p.peer, p.route, p.carried = i, append(p.route, i), false
		p.send(algo.Input{Kind: algo.Resume})
	case issues:
		return n.issue(s)
	case arrives:
		at := p.callTo(i)
		in := p.calls[at].in
		p.calls = slices.Delete(p.calls, at, at+1)
		return n.serve(s, p, in)
	case letsGo:
		t := n.carrierTicket(i, p)
		p.carried = p.carried && (i != p.peer || t.Move != p.ticket.Move)
		return n.serve(s, p, algo.Input{Kind: algo.LetGo, Ticket: t})
	case revokes:
		return n.serve(s, p, algo.Input{Kind: algo.Revoke, Ticket: n.carrierTicket(i, p)})
	default:
		return n.serve(s, p, algo.Input{Kind: algo.Resume, Ticket: p.badTicket(s.deed, i)})
	}
	return Event{Step: s}, nil
}

// issue turns a holder into a program, unless its peer refuses the ticket.
func (n *Network) issue(s Step) (Event, error) {
	i, h := int(s.Peer), n.peers[s.Peer].held(int(s.Lock))
	p := &program{
		ticket: algo.Ticket{Number: h.number, Share: h.share, Key: uint64(s.Other)},
		lock:   n.lockAt(int(s.Lock)), peer: i, route: []int{i}, carried: true, lease: n.leaseOf(i, h.deadline),
	}
	n.programs = append(n.programs, p)
	e, err := n.step(s, i, algo.Input{Kind: algo.Issue, Lock: n.locks[s.Lock], Token: h.number, Ticket: new(p.ticket)}, nil, 0)
	if n.peers[i].held(int(s.Lock)).number == h.number {
		n.programs = n.programs[:len(n.programs)-1]
	}
	return e, err
}

// serve gives a call to a peer as its runtime would: only a Resume needs no session.
func (n *Network) serve(s Step, p *program, in algo.Input) (Event, error) {
	if in.Lock = n.locks[p.lock]; in.Kind != algo.Resume {
		t := n.carrierTicket(int(s.Peer), p)
		if t == nil || t.Move != in.Ticket.Move {
			return Event{Step: s}, nil
		}
		in.Ticket, in.Token = t, t.Number
	}
	return n.step(s, int(s.Peer), in, nil, 0)
}

// badTicket returns a used or made-up ticket that is shown to peer i.
func (p *program) badTicket(kind deed, i int) *algo.Ticket {
	t := p.ticket
	switch t.Move++; kind {
	case guesses:
		t.Key = ^t.Key
	case forges:
		t.Number = forgedNumber
	case repeats:
		t.Move = p.settled
	case replays:
		t.Move = max(p.settled, 1) - 1
	}
	// The peer to which the program itself has sent a move may still accept that.
	if t.Move <= p.settled && i != p.route[t.Move] {
		p.replays = append(p.replays, shown{i, t.Move})
	}
	return &t
}

// formatProgram writes a Program step as a line of a scenario.
func (n *Network) formatProgram(s Step) string {
	line := fmt.Sprintf("program %d %s", s.Other, deedNames[s.deed])
	if s.deed >= moves {
		line += " " + string(n.names[s.Peer])
	}
	if s.deed == issues && len(n.locks) > 1 {
		line += " " + n.locks[s.Lock]
	}
	return line + formatShare(s.Share)
}

// parseProgram reads the words after "program".
func (n *Network) parseProgram(args []string) (Step, error) {
	usage := errors.New("program: write a number below 256, one of " + strings.Join(deedNames[:], ", ") + ", and from move on a peer")
	share, args, err := parseShare(args)
	if err != nil || len(args) < 2 {
		return Step{}, usage
	}
	key, err := strconv.ParseUint(args[0], 10, 8)
	what, rest := slices.Index(deedNames[:], args[1]), args[2:]
	if err != nil || what < 0 || deed(what) >= moves && len(rest) == 0 {
		return Step{}, usage
	}
	s := Step{Op: Program, deed: deed(what), Other: uint8(key), Share: share}
	if s.deed >= moves {
		if s.Peer, err = n.peerIndex(rest[0]); err != nil {
			return Step{}, err
		}
		rest = rest[1:]
	}
	if s.deed == issues && len(rest) == 1 && slices.Contains(n.locks, rest[0]) {
		s.Lock, rest = uint8(slices.Index(n.locks, rest[0])), nil
	}
	if len(rest) > 0 || s.deed != downgrades && share != (algo.Share{}) {
		return Step{}, usage
	}
	return s, n.Refuse(s)
}

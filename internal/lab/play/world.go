package play

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/algo/roster"
	"github.com/conchlock/conch/internal/lab/sim"
)

// TTL is how long leases last.
const TTL = algo.Duration(5 * time.Second)

// voteKind is the kind of the message with which a voter of relay lends its vote.
const voteKind = "vote"

// world is a cluster at one moment: the network, and what is wrong with it.
type world struct {
	Setup
	net      *sim.Network
	leases   bool
	peers    []peer
	links    []link // from*Peers+to
	resource resource
	sent     map[sim.PacketID]letter
	letters  int           // how many there have been
	tokenTo  algo.PeerName // the receiver of the token, while that is on its way
	broken   error         // the rule that was broken; nothing happens after that

	entries int
	counted int // messages that are not upkeep
	upkeep  int
}

// peer is what the network does not know of a peer.
type peer struct {
	condition condition
	token     algo.Token    // the last one that its program was given
	lowest    algo.Token    // of those that were inside then
	shares    bool          // it lets others in that share the lock
	elected   algo.PeerName // the peer for which it has voted, until it hears that the vote has gone elsewhere

	// precedes says, by peer, why its open request makes that peer's open request wait.
	// It is empty once either request has ended.
	precedes [MaxPeers]string
}

// condition is how well a peer does.
type condition uint8

const (
	running condition = iota
	paused
	dead
)

func (c condition) String() string { return [...]string{"running", "paused", "dead"}[c] }

// link is one direction of the link between two peers.
type link struct {
	cut  bool // what is on it stays there
	late bool // the same, until nothing else can happen
}

// letter is what people want to know of a message that is on its way.
type letter struct {
	id     int
	step   int // in which it was sent
	why    string
	upkeep bool
}

// resource is what the lock protects. Like package fence, it refuses a token that is
// smaller than one that it has seen, unless both were inside together.
type resource struct {
	token  algo.Token // the largest that it has seen
	lowest algo.Token // what is below is refused
	writer int        // the last one, from 1; 0: nobody has written
	ok     bool       // its write was accepted
}

// newWorld starts a cluster whose peers have met.
func newWorld(s Setup) (*world, error) {
	create, err := roster.New(s.Algorithm)
	if err != nil {
		return nil, err
	}
	w := &world{Setup: s, leases: roster.Leases(s.Algorithm), peers: make([]peer, s.Peers), links: make([]link, s.Peers*s.Peers),
		sent: make(map[sim.PacketID]letter)}
	c := sim.Config{Algorithm: s.Algorithm, New: create, Peers: sim.Names(s.Peers)}
	if w.leases {
		c.TTL, c.Linger, c.Tick, c.Drift, c.Forget, c.Invariant = TTL, TTL/4, TTL/4, 1000, true, roster.Invariant(s.Algorithm)
	}
	if w.net, err = sim.NewNetwork(c); err != nil {
		return nil, err
	}
	return w, w.net.MakeContact()
}

func (w *world) link(i, j int) *link { return &w.links[i*w.Peers+j] }
func (w *world) runs(i int) bool     { return w.peers[i].condition == running }

// hears says that messages from peer j get through to peer i, which reads them.
func (w *world) hears(i, j int) bool { return w.runs(i) && !w.link(j, i).cut }

// talks says that two peers can talk to each other.
func (w *world) talks(i, j int) bool { return w.hears(i, j) && w.hears(j, i) }

// network is a step as the network knows it; false if it is none.
func (w *world) network(s Step) (sim.Step, bool) {
	t := sim.Step{Op: ops[s.Op].network, Peer: uint8(s.Peer), Other: uint8(s.Other)}
	switch s.Op {
	case Share:
		t.Share = algo.Share{Take: 1, Of: algo.Many}
	case Pass:
		wait, _ := w.net.NextWake(w.runs)
		t.Time = cmp.Or(wait, w.net.Tick)
	}
	return t, t.Op != 0
}

// refuse says why a step is not possible now; nil if it is.
func (w *world) refuse(s Step) error {
	if no := w.refusal(s); no != "" {
		return errors.New(no)
	}
	if t, ok := w.network(s); ok {
		return w.net.Refuse(t)
	}
	return nil
}

// possible says whether a step is possible now.
func (w *world) possible(s Step) bool {
	if w.refusal(s) != "" {
		return false
	}
	t, ok := w.network(s)
	return !ok || w.net.Possible(t)
}

// refusal says what is in the way of a step beside the network's own rules, if anything is.
func (w *world) refusal(s Step) string {
	if w.broken != nil {
		return "a rule is broken, and the run has ended"
	}
	i, j := s.Peer, s.Other
	is := w.peers[i].condition
	switch s.Op {
	case Pass:
		return unless(w.leases, w.Algorithm+" knows no time")
	case Resume:
		return unless(is == paused, "it is not paused")
	case Start:
		return unless(is == dead, "it has not died")
	case Kill:
		return unless(is != dead, "it is dead already")
	case Cut, Mend:
		return unless(w.link(i, j).cut == (s.Op == Mend), "the link is so already")
	case Part:
		return unless(!w.link(i, j).cut || !w.link(j, i).cut, "the link is cut already")
	case Unpart:
		return unless(w.link(i, j).cut || w.link(j, i).cut, "the link is not cut")
	case Delay:
		return unless(w.net.Queued(i, j) > 0 && !w.link(i, j).late, "there is nothing to delay")
	case Deliver:
		return unless(w.hears(j, i), "it does not get through")
	case Notice:
		return unless(is == running && !w.talks(i, j), "it answers")
	case Meet, Recover:
		return unless(w.talks(i, j), "they cannot talk to each other")
	case Write:
		return unless(is == running && w.peers[i].token > 0, "it has no fencing token yet")
	default:
		return unless(is == running, "it is paused or dead")
	}
}

func unless(ok bool, reason string) string {
	if ok {
		return ""
	}
	return reason
}

// event is what came of a step.
type event struct {
	sim.Event
	got  int   // the message that was delivered; 0: none
	gone []int // the messages that are no longer on their way
}

// do takes a step that is possible, the number at of the run.
func (w *world) do(s Step, at int) event {
	i, j := s.Peer, s.Other
	got := 0
	switch s.Op {
	case Cut, Mend:
		w.link(i, j).cut = s.Op == Cut
	case Part, Unpart:
		w.link(i, j).cut, w.link(j, i).cut = s.Op == Part, s.Op == Part
	case Delay:
		w.link(i, j).late = true
	case Deliver:
		w.link(i, j).late = false
		got = w.oldest(i, j)
	case Pause:
		w.peers[i].condition = paused
	case Kill:
		w.peers[i].condition, w.peers[i].token = dead, 0 // its programs die with it
	case Resume, Start:
		w.peers[i].condition = running
	case Write:
		r := &w.resource
		r.writer, r.ok = i+1, w.peers[i].token >= r.lowest
		r.token, r.lowest = max(r.token, w.peers[i].token), max(r.lowest, w.peers[i].lowest)
	case Request, Share:
		w.peers[i].shares = s.Op == Share
	}
	t, ok := w.network(s)
	if !ok {
		return event{}
	}
	e, err := w.net.Do(t)
	w.broken = err
	w.note(t.Actor(), e.Outputs)
	return event{e, got, w.post(t.Actor(), at, e.Outputs)}
}

// oldest is the number of the message that is next on a link.
func (w *world) oldest(i, j int) int {
	for _, u := range w.net.Underway(nil) {
		if u.From == i && u.To == j {
			return w.sent[u.ID].id
		}
	}
	return 0
}

// note takes note of what a peer has done.
func (w *world) note(i int, outputs []algo.Output) {
	p := &w.peers[i]
	for _, o := range outputs {
		switch o.Kind {
		case algo.Enter:
			w.entries++
			p.token, p.lowest = o.Token, cmp.Or(o.Lowest, o.Token)
		case algo.Send:
			if o.Upkeep {
				w.upkeep++
			} else {
				w.counted++
			}
			p.precedes[number(o.To)] = ""
			if o.Message.Kind() == voteKind {
				p.elected = o.To
			}
		case algo.Note:
			// Other notes tell of one step, and may be false after the next.
			if o.To != "" && o.Why.About.Peer == name(i) {
				p.precedes[number(o.To)] = o.Why.String()
			}
		}
	}

	if p.elected != "" && p.elected != w.net.Standing(i, 0).Lent {
		p.elected = ""
	}
	for j := range w.peers {
		for k := range w.peers {
			if !w.net.Wants(j, 0) || !w.net.Wants(k, 0) {
				w.peers[j].precedes[k] = ""
			}
		}
	}
}

// post numbers the messages that a peer has just sent. On each link they are the last
// ones, in the order of the outputs. It returns the numbers of those that are gone.
func (w *world) post(i, at int, outputs []algo.Output) (gone []int) {
	var why [MaxPeers][]algo.Output
	for _, o := range outputs {
		if o.Kind == algo.Send {
			why[number(o.To)] = append(why[number(o.To)], o)
		}
	}
	under := w.net.Underway(nil)
	known := make(map[sim.PacketID]letter, len(under))
	w.tokenTo = ""
	token := tokenOf(w.Algorithm)
	for _, u := range under {
		if u.Message.Kind() == token {
			w.tokenTo = name(u.To)
		}
		l, ok := w.sent[u.ID]
		if !ok && u.From == i && len(why[u.To]) > 0 {
			o := why[u.To][0]
			why[u.To] = why[u.To][1:]
			w.letters++
			l = letter{id: w.letters, step: at, why: o.Why.String(), upkeep: o.Upkeep}
		}
		known[u.ID] = l
		delete(w.sent, u.ID)
	}
	for _, l := range w.sent {
		gone = append(gone, l.id)
	}
	slices.Sort(gone)
	w.sent = known
	return gone
}

func number(p algo.PeerName) int { return int(p[0] - 'a') }

// stuck says that nobody can ever get in any more, though nothing is wrong: a rule is
// broken. Where time passes, that is never sure.
func (w *world) stuck() error {
	if w.leases || w.broken != nil || w.hurt() || len(w.able(Op.byNetwork)) > 0 {
		return nil
	}
	for i := range w.peers {
		if w.net.Inside(i, 0) {
			return nil
		}
	}
	for i := range w.peers {
		if w.net.Wants(i, 0) {
			return fmt.Errorf("nobody is inside, no message is on its way, and %s waits forever", name(i))
		}
	}
	return nil
}

// hurt says that a fault is there that has not been repaired.
func (w *world) hurt() bool {
	return slices.ContainsFunc(w.peers, func(p peer) bool { return p.condition != running }) ||
		slices.ContainsFunc(w.links, func(l link) bool { return l.cut })
}

package play

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/conchlock/conch/algo"
)

// Frame is a run after one of its steps, with all that the page shows.
type Frame struct {
	Step     string    `json:"step"`           // as in the word of the run; empty at the start
	What     string    `json:"what"`           // happened, in one sentence
	Then     []string  `json:"then,omitempty"` // what the peer did, and why
	Actor    int       `json:"actor"`          // the peer that it happened to; -1: none
	Got      int       `json:"got,omitempty"`  // the message that was delivered
	Peers    []Peer    `json:"peers"`          // sorted by name
	Messages []Message `json:"messages"`       // on their way; nil if Change has them
	Change   *Change   `json:"change,omitempty"`
	Links    []Link    `json:"links,omitempty"` // that have something wrong with them
	Resource Resource  `json:"resource"`
	Verdict  Verdict   `json:"verdict"`
	Entries  int       `json:"entries"` // of all peers
	Counted  int       `json:"counted"` // messages that the paper counts
	Upkeep   int       `json:"upkeep"`  // messages that keep leases alive, beside these
	Can      string    `json:"can,omitempty"`
	// Next is what happens next by itself, and Network the same if programs do nothing.
	Next    string `json:"next,omitempty"`
	Network string `json:"network,omitempty"`
	Advice  string `json:"advice,omitempty"` // how to go on, if Network is empty
}

// Peer is a peer in a frame.
type Peer struct {
	Name      string  `json:"name"`
	Clock     uint64  `json:"clock"`
	Life      uint64  `json:"life"`            // how many times it has started
	Condition string  `json:"condition"`       // running, paused or dead
	Phase     string  `json:"phase"`           // idle, waiting or inside
	Why       string  `json:"why"`             // it is there, in one sentence
	Rests     string  `json:"rests,omitempty"` // the name of the algorithm's token, if that rests here
	Token     uint64  `json:"token,omitempty"`
	Lease     float64 `json:"lease,omitempty"` // seconds until its hold ends; negative if it has, and the peer has yet to notice
}

// Message is a message on its way.
type Message struct {
	ID     int    `json:"id"`
	From   int    `json:"from"`
	To     int    `json:"to"`
	Kind   string `json:"kind"`
	Says   string `json:"says,omitempty"` // its fields
	Why    string `json:"why"`            // it was sent
	Time   uint64 `json:"time"`           // the sender's clock
	Sent   int    `json:"sent"`           // in this step
	Upkeep bool   `json:"upkeep,omitempty"`
	Late   bool   `json:"late,omitempty"`
}

// Link is one direction of a link.
type Link struct {
	From    int  `json:"from"`
	To      int  `json:"to"`
	Cut     bool `json:"cut,omitempty"`
	Noticed bool `json:"noticed,omitempty"` // From believes that To does not answer
}

// Resource is what the lock protects.
type Resource struct {
	Token  uint64 `json:"token,omitempty"` // the largest that it has seen
	Writer int    `json:"writer"`          // the last one; -1: nobody has written
	OK     bool   `json:"ok,omitempty"`    // its write was accepted
}

// Verdict is what the check says after a step.
type Verdict struct {
	OK   bool   `json:"ok"`
	Text string `json:"text"`
}

// frame says how things are after a step, the number at.
func (w *world) frame(at int) Frame {
	f := Frame{Actor: -1, Peers: make([]Peer, w.Peers), Messages: []Message{}, Resource: Resource{Token: uint64(w.resource.token),
		Writer: w.resource.writer - 1, OK: w.resource.ok}, Entries: w.entries, Counted: w.counted, Upkeep: w.upkeep}
	for i := range w.peers {
		f.Peers[i] = w.peer(i)
	}
	for i := range w.peers {
		for j := range w.peers {
			if l := (Link{From: i, To: j, Cut: w.link(i, j).cut, Noticed: i != j && w.net.SeesDown(i, j)}); l.Cut || l.Noticed {
				f.Links = append(f.Links, l)
			}
		}
	}
	f.Verdict = w.verdict()
	if f.Verdict.OK {
		var can []string
		for _, s := range w.able(Op.listed) {
			can = append(can, s.String())
		}
		f.Can = strings.Join(can, " ")
		if s, ok := w.next(at, true); ok {
			f.Next = s.String()
		}
		if s, ok := w.next(at, false); ok {
			f.Network = s.String()
		} else {
			f.Advice = w.advice()
		}
	}
	return f
}

// peer says where a peer stands.
func (w *world) peer(i int) Peer {
	s, p := w.net.Standing(i, 0), w.peers[i]
	f := Peer{Name: string(name(i)), Clock: uint64(s.Clock), Life: uint64(s.Incarnation), Condition: p.condition.String(), Phase: "idle", Rests: w.resting(i)}
	switch {
	case w.net.Wants(i, 0):
		f.Phase = "waiting"
	case w.net.Inside(i, 0):
		f.Phase, f.Token, f.Lease = "inside", uint64(p.token), time.Duration(s.Left).Seconds()
		if !w.holds(i) {
			f.Lease = min(f.Lease, -time.Nanosecond.Seconds()) // 0 would mean that it has no lease
		}
	}
	f.Why = w.describe(i, s)
	if f.Rests != "" {
		f.Why += " The " + f.Rests + " rests here."
	}
	return f
}

// holds reports whether a peer is inside, with a lease that has not ended if there are leases.
func (w *world) holds(i int) bool {
	return w.net.Inside(i, 0) && (!w.leases || w.net.Standing(i, 0).Left > 0)
}

// holders lists the peers that hold the lock.
func (w *world) holders() (names []algo.PeerName) {
	for i := range w.peers {
		if w.holds(i) {
			names = append(names, name(i))
		}
	}
	return names
}

// list writes names as in a sentence.
func list[T ~string](names []T) string {
	var b strings.Builder
	for k, n := range names {
		switch {
		case k == 0:
		case k == len(names)-1:
			b.WriteString(" and ")
		default:
			b.WriteString(", ")
		}
		b.WriteString(string(n))
	}
	return b.String()
}

func seconds(d algo.Duration) string {
	return fmt.Sprintf("%.1f s", time.Duration(d).Seconds())
}

// verdict is what the check says now.
func (w *world) verdict() Verdict {
	if w.broken != nil {
		return Verdict{Text: w.broken.Error() + "."}
	}
	if err := w.stuck(); err != nil {
		return Verdict{Text: "Deadlock: " + err.Error() + "."}
	}
	inside := w.holders()
	together := !slices.ContainsFunc(inside, func(p algo.PeerName) bool { return !w.peers[number(p)].shares })
	switch len(inside) {
	case 0:
		return Verdict{OK: true, Text: "Safe so far: nobody is inside."}
	case 1:
		return Verdict{OK: true, Text: fmt.Sprintf("Safe so far: only %s is inside.", inside[0])}
	}
	if together {
		return Verdict{OK: true, Text: "Safe so far: " + list(inside) + " share the lock."}
	}
	return Verdict{Text: list(inside) + " are inside at the same time."}
}

// tell adds to a frame what its step has done.
func (f *Frame) tell(w *world, s Step, e event) {
	f.Step, f.What, f.Actor, f.Got = s.String(), w.sentence(s, e.Event), s.Peer, e.got
	switch s.Op {
	case Deliver:
		f.Actor = s.Other
	case Pass, Cut, Mend, Part, Unpart, Delay:
		f.Actor = -1
	}
	f.Then = told(e.Outputs)
}

package sim

import (
	"maps"
	"slices"

	"github.com/conchlock/conch/algo"
)

// This file has the only excuse of a sharer that is owed the memo and cannot tell it. An owner judges
// the voters by their latest answers. If its majority needs a voter that has recovered from a lost disk
// since its answer, it sees no use in waiting, and passes the token on (rule 39 of relay).

// answerer names a voter that has answered a peer about the memo of a lock.
type answerer struct {
	peer, voter int
	lock        string
}

// noteAnswer keeps Network.blankAnswers up to date after the delivery of a message.
func (n *Network) noteAnswer(e Event) {
	k := e.received
	if !k.blank && len(n.blankAnswers) == 0 {
		return
	}

	from := answerer{peer: int(e.Step.Other), voter: int(e.Step.Peer), lock: k.lock}
	kind := k.message.Kind()
	aboutMemo := kind == "vote" || (kind == "renewed" && fieldOf(k.message, "memo") != "")
	switch {
	case kind == "token": // Its receiver has to ask the voters anew.
		maps.DeleteFunc(n.blankAnswers, func(a answerer, _ string) bool { return a.peer == from.peer && a.lock == from.lock })
	case aboutMemo && k.blank:
		n.blankAnswers[from] = fieldOf(k.message, "term")
	case aboutMemo:
		delete(n.blankAnswers, from)
	}
}

// noteHandover judges the sharers that stay behind when peer i sends the token away. They are excused
// if the owner has seen no use in waiting only because of an outdated answer.
func (d *driver) noteHandover(i int, token algo.Output) {
	term := fieldOf(token.Message, "term")
	heardInTime := d.net.majority(func(v int) bool {
		return d.canTellMemo(v, i) && d.net.blankAnswers[answerer{i, v, token.Lock}] != term
	})

	// A blank voter can store a memo that is known. If all voters are connected, the owner must wait for
	// a blank one to recover. In both cases, the owner has no reason to look at the voters' answers.
	memoUnknown := fieldOf(token.Message, "memo") == "unknown"
	excused := !heardInTime && memoUnknown && !d.reachesAllVoters(i)

	p := d.net.peers[i]
	for l := range places(d.net.locks, slices.Index(d.net.locks, token.Lock)) {
		// Only the first handover counts, since a sharer gets no memo from a token that comes back.
		a := &d.callers[i*len(d.net.locks)+l]
		if p.phase[l] == inside && a.handover.hold != p.number[l] {
			a.handover = handover{hold: p.number[l], excused: excused}
		}
	}
}

func (d *driver) reachesAllVoters(i int) bool {
	for v := range d.net.peers {
		if d.net.casts(v) && !d.connected(i, v) {
			return false
		}
	}
	return true
}

// handover is the first departure of the token during a hold.
type handover struct {
	hold    algo.Token
	excused bool // the hold need not get the memo
}

// fieldOf returns a field of a message as a trace has it, or "".
func fieldOf(m algo.Message, key string) string {
	for _, f := range m.AppendFields(nil) {
		if f.Key == key {
			return f.Value
		}
	}
	return ""
}

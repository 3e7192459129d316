package story

import (
	"fmt"
	"slices"
	"time"

	"github.com/conchlock/conch/internal/text/words"
	"github.com/conchlock/conch/internal/trace"
)

// rows writes what is told, a row for each step. What is not ordered with the
// request comes after it, and what is not ordered with the entry before that.
func (t *tale) rows() []Row {
	var first, between, last, notes []Row
	for _, st := range t.steps {
		told, late := t.toldOf(st)
		for _, n := range late {
			notes = append(notes, t.row([]*node{n}))
		}
		switch {
		case len(told) == 0:
		case st == t.enter.step:
			last = append(last, t.row(told))
		case st == t.request.step:
			first = append(first, t.row(told))
		default:
			between = append(between, t.row(told))
		}
	}

	for _, note := range notes {
		between = slices.Insert(between, placeOf(note, between), note)
	}
	return slices.Concat(first, between, last)
}

// stepTime is by how much the times of a step's own events may differ.
const stepTime = 10 * time.Millisecond

// toldOf returns the events of a step that are told. A note about a long wait does not move the clock, so
// it belongs to the peer's last step, which may be seconds ago. Such notes are returned as late.
func (t *tale) toldOf(st *step) (told, late []*node) {
	for _, n := range st.nodes {
		switch {
		case !t.told[n]:
		case n.Kind == trace.Note && n.At.Sub(st.first().At) > stepTime:
			late = append(late, n)
		default:
			told = append(told, n)
		}
	}
	return told, late
}

// placeOf returns where a late note belongs: between the steps of its peer, and there by its time.
func placeOf(note Row, rows []Row) int {
	place := 0
	for i, r := range rows {
		own := r.Peer == note.Peer
		if own && r.Clock > note.Clock {
			break
		}
		if own || r.Since <= note.Since {
			place = i + 1
		}
	}
	return place
}

// row tells events that a peer has recorded at one time.
func (t *tale) row(nodes []*node) Row {
	row := Row{Clock: nodes[0].Clock, Peer: nodes[0].Peer, Clauses: t.clauses(nodes)}
	if t.request != nil {
		row.Since = nodes[0].At.Sub(t.request.At)
	}
	return row
}

// Text says in a sentence what the peer did. The reason of a crash is only a phrase, such as
// "by the demo", so it stands in parentheses even at the end.
func (r *Row) Text() string {
	var clauses []string
	for i, c := range r.Clauses {
		switch {
		case c.Why == "":
			clauses = append(clauses, c.Did)
		case i == len(r.Clauses)-1 && c.Events[0].Kind != trace.Crash:
			clauses = append(clauses, c.Did+": "+c.Why)
		default:
			clauses = append(clauses, c.Did+" ("+c.Why+")")
		}
	}
	return string(r.Peer) + " " + words.Join(clauses, "and")
}

// clauses says what a peer did in one step.
func (t *tale) clauses(nodes []*node) []Clause {
	var clauses []Clause
	for i := 0; i < len(nodes); i++ {
		n := nodes[i]
		c := Clause{Events: []Event{told(n)}}
		if n.Kind != trace.Send {
			c.Did, c.Why = t.did(n)
			clauses = append(clauses, c)
			continue
		}
		// The same message to several peers is one clause.
		to := []string{string(n.Message.To)}
		for i+1 < len(nodes) && sameMessage(n, nodes[i+1]) {
			i++
			if name := string(nodes[i].Message.To); !slices.Contains(to, name) { // several holders there may have got one each
				to = append(to, name)
			}
			c.Events = append(c.Events, told(nodes[i]))
		}
		c.Did, c.Why = "sends "+words.Quote(n.Message.Kind)+" to "+words.Join(to, "and"), words.Quote(n.Reason)
		clauses = append(clauses, c)
	}
	return clauses
}

func told(n *node) Event {
	e := Event{Kind: n.Kind, Line: n.pos.String()}
	if n.Message != nil {
		e.Message = n.Message.ID.String()
	}
	return e
}

// did says what happened, and why.
func (t *tale) did(n *node) (did, why string) {
	why = words.Quote(n.Reason)
	switch n.Kind {
	case trace.Request:
		if n == t.request {
			return "asks for the lock (request " + n.Stamp().String() + portion(n) + ")", why
		}
		return "makes request " + n.Stamp().String(), why
	case trace.Enter:
		if n.Share.Whole() {
			return fmt.Sprintf("enters with fencing token %d", n.Token), why
		}
		return fmt.Sprintf("enters with fencing token %d (%s)", n.Token, trace.Portion(n.Share)), why
	case trace.Extend:
		if !n.Share.Whole() {
			return fmt.Sprintf("lets others in beside it (fencing token %d, %s)", n.Token, trace.Portion(n.Share)), ""
		}
	case trace.Exit:
		return fmt.Sprintf("leaves (fencing token %d)", n.Token), why
	case trace.Lost:
		return fmt.Sprintf("loses the lock (fencing token %d)", n.Token), why
	case trace.LetGo, trace.Resume:
		return fmt.Sprintf("%s (fencing token %d)", trace.Phrase(&n.Event), n.Token), why
	case trace.Crash:
		return "is killed" + t.hadToken(n), why
	case trace.Start:
		if n.prev == nil {
			return "starts", ""
		}
		if held := t.hadToken(n); held != "" || n.prev.Kind != trace.Crash && n.prev.Kind != trace.Stop {
			return "starts again: it was killed" + held, ""
		}
		return "starts again", ""
	case trace.Receive, trace.Note:
		return words.Quote(trace.Phrase(&n.Event)), ""
	}
	return words.Quote(trace.Phrase(&n.Event)), why
}

// hadToken says in which hold a peer was killed.
func (t *tale) hadToken(n *node) string {
	if enter := t.endedWith(n); enter != nil {
		return fmt.Sprintf(" inside, with fencing token %d", enter.Token)
	}
	return ""
}

// endedWith returns the entry whose hold ended with n, nil if none did.
func (t *tale) endedWith(n *node) *node {
	for enter := n.prev; enter != nil && enter.Kind != trace.Start; enter = enter.prev {
		if enter.Kind == trace.Enter && t.ends[enter] == n {
			return enter
		}
	}
	return nil
}

// sameMessage says that b is sent in the same words as a.
func sameMessage(a, b *node) bool {
	return b.Kind == trace.Send && a.Message.Kind == b.Message.Kind && a.Reason == b.Reason
}

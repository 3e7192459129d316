package story

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"github.com/conchlock/conch/internal/lab/report/wording"
	"github.com/conchlock/conch/internal/trace"
)

// rows writes what is told, a row for each step. What is not ordered with the
// request comes after it, and what is not ordered with the entry before that.
func (t *tale) rows() []Row {
	var first, between, last []Row
	for _, st := range t.steps {
		var told []*node
		for _, n := range st.nodes {
			if t.told[n] {
				told = append(told, n)
			}
		}
		if len(told) == 0 {
			continue
		}
		row := Row{Clock: told[0].Clock, Peer: told[0].Peer, Clauses: t.clauses(told)}
		if t.request != nil {
			row.Since = told[0].At.Sub(t.request.At)
		}
		switch {
		case st == t.enter.step:
			last = append(last, row)
		case st == t.request.step:
			first = append(first, row)
		default:
			between = append(between, row)
		}
	}
	return slices.Concat(first, between, last)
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
	return string(r.Peer) + " " + wording.List(clauses)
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
		c.Did, c.Why = "sends "+plain(n.Message.Kind)+" to "+wording.List(to), plain(n.Reason)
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
	why = plain(n.Reason)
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
		return plain(trace.Phrase(&n.Event)), ""
	}
	return plain(trace.Phrase(&n.Event)), why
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

// plain makes words from a trace safe to print.
func plain(words string) string {
	if strings.ContainsFunc(words, func(r rune) bool { return !unicode.IsPrint(r) }) {
		quoted := strconv.Quote(words)
		return quoted[1 : len(quoted)-1]
	}
	return words
}

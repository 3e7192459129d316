package report

import (
	"cmp"
	"iter"
	"time"

	"github.com/conchlock/conch/internal/lab/history"
	"github.com/conchlock/conch/internal/lab/report/story"
	"github.com/conchlock/conch/internal/trace"
)

// pastMax is how many lines the table of an entry has at most. They fill about a page.
const pastMax = 50

// past is what happened before an entry, in Lamport's sense. Its lines are in causal order, and end
// with the entry.
//
// Any selection of lines lacks a cause of some line that it shows, so a peer may seem to break a rule.
// The whole past has the send of each receipt and all earlier lines of each peer, under any algorithm.
type past struct {
	whole []pastLine // all lines about the lock; nil if they are more than pastMax
	own   []string   // the lines of the entering peer from its request on, and the exit, as FILE:LINE

	exit    *history.Line // of the last hold that the entry waited for; nil if there is none
	ordered bool          // the exit happened before the entry
	news    *history.Line // the receipt by which the exit came into the entering peer's past, or nil
}

// pastLine is where and when a line of a past was logged.
type pastLine struct {
	pos   history.Pos
	place story.Place
	at    time.Time
}

// pastOf reads the past of an entry.
func (r *run) pastOf(x *entry) *past {
	p := &past{}
	var exitPos history.Pos
	if holds := r.lock.waitedFor(x); len(holds) > 0 && holds[len(holds)-1].how == trace.Exit {
		exitPos = holds[len(holds)-1].endPos
	}

	var exit history.Merged
	asked := false
	for e := range r.allEvents() {
		if e.Pos == exitPos {
			p.exit = copyLine(e)
			exit.Who, exit.Index = e.Who, e.Index
		}

		entering := e.Peer == x.peer
		if entering && p.exit != nil && !p.ordered && e.Past.Has(exit.Who, exit.Index) {
			p.ordered = true
			if e.Kind == trace.Receive {
				p.news = copyLine(e)
			}
		}

		asked = asked || e.Pos == x.askedPos || e.Pos == x.pos
		waiting := entering && asked && r.aboutLock(e)
		if waiting || e.Pos == exitPos {
			p.own = append(p.own, e.Pos.String())
		}

		if e.Pos == x.pos {
			p.whole = r.linesIn(e.Past.Clone(), x.pos)
			break
		}
	}
	return p
}

// linesIn returns the lines about the lock in the past of the line at end. It returns nil
// if they are more than pastMax.
func (r *run) linesIn(before history.Past, end history.Pos) []pastLine {
	var lines []pastLine
	for e := range r.allEvents() {
		if !r.aboutLock(e) || !before.Has(e.Who, e.Index) {
			continue
		}
		if len(lines) == pastMax {
			return nil
		}

		lines = append(lines, pastLine{e.Pos, story.Place{Who: e.Who, Index: e.Index}, e.At})
		if e.Pos == end {
			break
		}
	}
	return lines
}

// aboutLock reports whether an event concerns the lock that is shown. A crash concerns every lock.
func (r *run) aboutLock(e *history.Merged) bool {
	return e.Lock == r.lock.name || e.Kind == trace.Crash
}

// allEvents reads the run once more. If that fails, there are no events, and r.err says why.
func (r *run) allEvents() iter.Seq[*history.Merged] {
	m, err := r.merger()
	if err != nil {
		r.err = cmp.Or(r.err, err)
		return func(func(*history.Merged) bool) {}
	}
	return m.Events()
}

// copyLine keeps an event, which the merger would overwrite with the next one.
func copyLine(e *history.Merged) *history.Line { return &history.Line{Event: e.Clone(), Pos: e.Pos} }

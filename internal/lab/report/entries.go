package report

import (
	"fmt"
	"slices"
	"strings"

	"github.com/conchlock/conch/internal/lab/report/document"
	"github.com/conchlock/conch/internal/lab/report/spacetime"
	"github.com/conchlock/conch/internal/text/age"
	"github.com/conchlock/conch/internal/text/words"
	"github.com/conchlock/conch/internal/trace"
)

// How much a report shows of a run.
const (
	listMax     = 40 // entries in the table
	whyMax      = 12 // entries whose reasons are told
	overviewMax = 90 // messages in the picture of the whole run
	rowsMax     = 60 // rows in the table of an entry
)

// order tells who entered when, and why.
func (r *run) order(d *draft) {
	l := r.lock
	d.heading(2, r.id("order"), "Who entered, in which order, and why")
	if len(l.entries) == 0 {
		d.paragraph("Nobody entered.")
		return
	}
	d.paragraph("Entries are numbered in the order of their fencing tokens. A request is named by its stamp: its Lamport time and its peer. Of two requests, the one with the lower time is older. If the times are equal, the names of the peers decide.")
	t := document.Table{
		Head:    cells("entry", "peer", "request", "fencing token", "waited", "inside", "asked", "entered", "left"),
		Columns: []document.Column{document.Right, document.Left, document.Left, document.Right, document.Right, document.Right},
		ID:      r.id("entries"), Caption: say("Entries of lock ", quote(l.name), ", each with the lines of its request, its entry and its exit."),
	}
	for _, e := range l.entries[:min(len(l.entries), listMax)] {
		t.Rows = append(t.Rows, r.entryRow(e))
	}
	d.add(t)
	if n := len(l.entries) - listMax; n > 0 {
		d.remark(words.Count(n, "more entry"), " follow; ", mono("conch explain DIR --entry K"), " tells about each of them.")
	}
	why := document.List{Ordered: true}
	for _, x := range r.tell(l.entries[:min(len(l.entries), whyMax)]...) {
		why.Items = append(why.Items, item(x.story.Because))
	}
	if len(why.Items) > 0 {
		d.paragraph("Why the peers entered in this order. The reasons follow from the order of the messages, whatever the algorithm is. Times with a sign are relative to the request for that entry.")
		d.add(why)
	}
	r.overview(d)
}

func (r *run) entryRow(e *entry) []document.Text {
	row := cells(e.number, bold(string(e.peer)), "", uint64(e.token), "?", "?", "", r.line(e.pos, false), "")
	if !e.share.Whole() {
		row[3] = say(fmt.Sprintf("%d (%s)", e.token, trace.Portion(e.share)))
	}
	if e.asked > 0 {
		row[2] = say(mono(e.stamp.String()))
		row[4], row[6] = say(age.Milliseconds(e.waited())), say(r.line(e.askedPos, false))
	}
	switch {
	case e.ended == 0:
		row[8] = say("still inside")
	case e.how == trace.Exit:
		row[5], row[8] = say(age.Milliseconds(e.endedAt.Sub(e.at))), say(r.line(e.endPos, false))
	case e.how == trace.Lost:
		row[5], row[8] = say(age.Milliseconds(e.endedAt.Sub(e.at))), say("lost, ", r.line(e.endPos, false))
	case e.how == trace.LetGo:
		row[5], row[8] = say(age.Milliseconds(e.endedAt.Sub(e.at))), say("let go, ", r.line(e.endPos, false))
	case e.how == trace.Enter:
		row[8] = say("before ", r.line(e.endPos, false))
	case e.how == trace.Stop:
		row[8] = say("stopped inside, ", r.line(e.endPos, false))
	case e.how == trace.Start:
		row[8] = say("killed; back at ", r.line(e.endPos, false))
	default:
		row[5], row[8] = say(age.Milliseconds(e.endedAt.Sub(e.at))), say("killed, ", r.line(e.endPos, false))
	}
	return row
}

// overview draws the beginning of the run, all of it if it is short.
func (r *run) overview(d *draft) {
	t, err := r.draw(spacetime.Options{Lock: r.lock.name, Most: overviewMax})
	if err != nil {
		return // there is nothing to be drawn
	}
	const explained = "Each peer has a line, and time runs downwards. Arrows are messages. A peer waits where its bar is hatched, and is inside where it is solid."
	text := say("The run as a space-time diagram. " + explained)
	if t.Left() > 0 {
		text = say(fmt.Sprintf("The first %d messages of the run as a space-time diagram. ", t.Messages()), mono("conch diagram DIR"), " draws the others. "+explained)
	}
	r.pictures(d, t, r.id("overview"), text)
}

// pictures adds the pages of a diagram.
func (r *run) pictures(d *draft, t *spacetime.Timeline, id string, caption document.Text) {
	for _, page := range t.Pages(picture(len(r.peers))) {
		d.add(document.Figure{Drawing: page, Caption: caption, ID: id})
		id, caption = "", say("(continued)")
	}
}

// example picks the entry that is told in full: the third, if its peer had to
// wait for another and no death came in between, else the first of which that is
// true; at last the first that was asked for.
func (l *scannedLock) example() *entry {
	if len(l.entries) >= 3 && l.telling(l.entries[2]) {
		return l.entries[2]
	}
	for _, such := range []func(*entry) bool{l.telling, (*entry).known} {
		if i := slices.IndexFunc(l.entries, such); i >= 0 {
			return l.entries[i]
		}
	}
	return nil
}

// known says that the request of an entry is in the record.
func (e *entry) known() bool { return e.asked > 0 }

// telling says that an entry had to wait for others, and nothing else happened.
func (l *scannedLock) telling(e *entry) bool {
	holds := l.waitedFor(e)
	return e.known() && len(holds) > 0 && !slices.ContainsFunc(holds, func(x *entry) bool { return x.how != trace.Exit })
}

// full tells an entry message by message: as sentences, as a table, as what it
// waited for, and as a picture.
func (r *run) full(d *draft, e *entry, id, title string, intro func(told) document.Text) {
	list := r.tell(e)
	if len(list) == 0 {
		return
	}
	x := list[0]
	d.heading(2, id, title)
	d.paragraph(intro(x))
	d.key(x.story.Because)
	d.add(r.rows(x), r.parts(x))
	t, err := r.draw(spacetime.Options{Path: x.path, Most: overviewMax})
	if err != nil {
		return
	}
	caption := say(fmt.Sprintf("Entry %d, from the request to the end of the hold. What led to the entry stands out.", e.number))
	r.pictures(d, t, id+"-picture", caption)
}

// rows is the sequence of messages that led to an entry.
func (r *run) rows(x told) document.Table {
	t := document.Table{
		Head:    cells("clock", "since the request", "what happened, and why", "lines"),
		Columns: []document.Column{document.Right, document.Right},
		Caption: say(fmt.Sprintf("What led to entry %d, in causal order. The clock is Lamport's. The time is by the wall clock of the peer that the row begins with.", x.number)),
	}
	for i, row := range x.story.Rows {
		if i == rowsMax {
			t.Rows = append(t.Rows, cells("", "", say(words.Count(len(x.story.Rows)-rowsMax, "more row"), "; ", mono("conch explain"), " has them")))
			break
		}
		var lines []string
		for _, c := range row.Clauses {
			for _, e := range c.Events {
				lines = append(lines, e.Line)
			}
		}
		t.Rows = append(t.Rows, cells(uint64(row.Clock), fmt.Sprintf("%+.2f ms", row.Since.Seconds()*1000), row.Text(), r.places(lines, false)))
	}
	return t
}

// parts is what an entry waited for.
func (r *run) parts(x told) document.Block {
	t := document.Table{
		Head:    cells("took", "what it waited for", "from", "to"),
		Columns: []document.Column{document.Right},
		Caption: say("Where the time went. The parts add up to ", age.Milliseconds(x.story.Waited), "."),
	}
	for _, p := range x.story.Parts {
		text := say(p.Text)
		if p.Largest && len(x.story.Parts) > 1 {
			text = append(text, bold(" (the longest)"))
		}
		t.Rows = append(t.Rows, cells(age.Milliseconds(p.Took), text, r.at(p.Begin, false), r.at(p.End, false)))
	}
	return t
}

// broken tells of holds that ended without an exit, and how the lock went on.
func (r *run) broken(d *draft) {
	const most = 3
	n := 0
	for _, b := range r.verdict.Broken {
		if b.Lock != r.lock.name {
			continue
		}
		if n++; n > most {
			continue
		}
		id := fmt.Sprintf("%s-%d", r.id("broken"), n)
		text := say(capital(b.Text), " (it began at ", r.at(b.Line, true), "). ")
		next := r.lock.after(b.Token)
		if next == nil || b.Next == "" {
			d.heading(2, id, "A hold without an exit")
			d.paragraph(text)
			continue
		}
		text = append(text, say("This is what led to the next entry:")...)
		title := fmt.Sprintf("After a crash: entry %d", next.number)
		if b.How == "lost" {
			title = fmt.Sprintf("After a lost hold: entry %d", next.number)
		}
		r.full(d, next, id, title, func(told) document.Text { return text })
	}
	if n > most {
		d.remark(words.Count(n-most, "more hold"), " ended without an exit; the verdict lists them.")
	}
}

// capital begins a sentence.
func capital(text string) string { return strings.ToUpper(text[:1]) + text[1:] }

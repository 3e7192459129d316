package report

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/lab/check"
	"github.com/conchlock/conch/internal/lab/report/document"
	"github.com/conchlock/conch/internal/lab/report/story"
	"github.com/conchlock/conch/internal/text/words"
)

const (
	summaryRuns     = 4     // how many runs have a picture in the summary
	summaryPictures = 760.0 // how high all of them are at most, in points, so that it has two pages
	summaryPicture  = 420.0 // and each, so that there is text on the page, too
	summaryTable    = 20    // how many runs are in its table
	summaryHolds    = 3     // how many holds without an exit it tells of, of each run
)

// summary is what a reader can stop after: two pages at most. The names of the runs link
// to the part that is called part, unless that is empty.
func summary(d *draft, runs []*run, part string) {
	d.key(verdictOf(runs))
	shown := runs
	if len(runs) > summaryRuns { // those that somebody has to look at come first
		shown = slices.Clone(runs)
		slices.SortStableFunc(shown, func(a, b *run) int { return cmp.Compare(a.urgency(), b.urgency()) })
		shown = shown[:summaryRuns]
	}
	for _, r := range shown {
		if len(runs) > 1 {
			d.heading(3, "", r.title())
		}
		r.atAGlance(d, min(summaryPicture, summaryPictures/float64(len(shown))))
	}
	d.add(keyFigures(runs, summaryTable, part))
}

// urgency is lower for runs that need attention.
func (r *run) urgency() int {
	return map[check.Verdict]int{check.False: 0, check.Unknown: 1, check.True: 2}[r.verdict.Verdict]
}

// verdictOf is the verdict on all runs.
func verdictOf(runs []*run) document.Text {
	var text document.Text
	sound := 0
	for _, r := range runs {
		if r.verdict.Verdict == check.True {
			sound++
		}
	}
	switch {
	case sound == len(runs):
		what := map[int]string{1: "The run is sound.", 2: "Both runs are sound."}[len(runs)]
		if what == "" {
			what = fmt.Sprintf("All %d runs are sound.", len(runs))
		}
		if !slices.ContainsFunc(runs, func(r *run) bool { return r.verdict.Totals.Entries > 0 }) {
			return say(bold(what), " But nobody entered, so no rule was put to the test.")
		}
		alone := " No two peers held the lock at the same time, and "
		if slices.ContainsFunc(runs, func(r *run) bool { return r.verdict.Totals.Shared > 0 }) {
			alone = " No lock had more holders than it has room for, and "
		}
		return say(bold(what), alone, everyRequest(runs), " was answered.")
	case sound > 0:
		are := "are"
		if sound == 1 {
			are = "is"
		}
		text = say(fmt.Sprintf("%d of %d runs %s sound. ", sound, len(runs), are))
	}
	const most = 3
	told := 0
	for _, r := range runs {
		if r.verdict.Verdict == check.True {
			continue
		}
		if told++; told > most {
			continue
		}
		name := "The run"
		if len(runs) > 1 {
			name = fmt.Sprintf("Run %d", r.number)
		}
		if r.verdict.Verdict == check.False {
			text = append(text, bold(name+" is not sound. "))
		} else {
			text = append(text, bold("It is unknown whether "+strings.ToLower(name[:1])+name[1:]+" is sound. "))
		}
		if f := r.reason(); f != nil {
			text = append(text, say(words.Fit(capital(f.Text), 300), ". ")...)
		}
	}
	if told > most {
		text = append(text, say(words.Count(told-most, "more run"), " are not known to be sound.")...)
	}
	return text
}

// everyRequest says which requests were answered.
func everyRequest(runs []*run) string {
	if slices.ContainsFunc(runs, func(r *run) bool { return r.verdict.Totals.Open > 0 }) {
		return "every request that was not cancelled, lost in a crash or still waiting at the end"
	}
	for _, r := range runs {
		if t := &r.verdict.Totals; t.Cancelled+t.RequestsDied > 0 {
			return "every request that was not cancelled or lost in a crash"
		}
	}
	return "every request"
}

// atAGlance is a run in the summary: a picture as high as that, who waited longest, and
// what went wrong.
func (r *run) atAGlance(d *draft, high float64) {
	if r.lock == nil || len(r.lock.entries) == 0 {
		text := "Nobody wanted a lock."
		if r.lock != nil {
			text = "Nobody entered."
		}
		d.paragraph(text)
		return
	}
	t := r.newTimeline()
	picture := t.draw(r, high)
	caption := "Time is counted from the first request shown, by the peers\u2019 own clocks."
	if shown := t.end - t.first; shown < len(r.lock.entries) {
		caption += fmt.Sprintf(" These are entries %d to %d of %d.", t.first+1, t.end, len(r.lock.entries))
	}
	if len(r.locks) > 1 {
		caption += fmt.Sprintf(" The lock is %q, one of %d.", words.Fit(r.lock.name, 60), len(r.locks))
	}
	if more := len(r.peers) - len(t.peers); more > 0 {
		caption += fmt.Sprintf(" %s not shown.", capital(areMore(more, "peer")))
	}
	d.add(document.Figure{Drawing: picture, Caption: say(caption)})
	d.add(document.List{Items: append(r.longestWait(), r.crashes()...)})
}

// areMore says how many others there are: "1 more peer is", "2 more peers are".
func areMore(n int, thing string) string {
	if n == 1 {
		return "1 more " + thing + " is"
	}
	return words.Count(n, "more "+thing) + " are"
}

// longestWait says which entry was waited for longest, and why.
func (r *run) longestWait() (items [][]document.Block) {
	var e *entry
	for _, x := range r.lock.entries {
		if x.known() && (e == nil || x.waited() > e.waited()) {
			e = x
		}
	}
	if e == nil {
		return nil
	}
	text := say(bold(fmt.Sprintf("Longest wait: %s, %s", e.peer, roughly(e.waited()))), fmt.Sprintf(", before entry %d", e.number))
	if list := r.tell(e); len(list) > 0 {
		if why := r.waitedFor(list[0].story); why != "" {
			text = append(text, say(": ", why)...)
		}
	}
	return append(items, item(text, "."))
}

// cause is what an entry waited for, for some time in all.
type cause struct {
	kind  story.PartKind
	token algo.Token // of a hold that ended without an exit
	text  string
	peers []string
	took  time.Duration
}

// causes adds up what an entry waited for, what took longest first.
func causes(s *story.Story) []*cause {
	var list []*cause
	for _, p := range s.Parts {
		c := &cause{kind: p.Kind}
		switch p.Kind {
		case story.Inside, story.Message, story.Local: // these add up, whoever it was
		case story.Clock:
			c.token = p.Token
			fallthrough
		default:
			c.text = p.Text
		}
		if i := slices.IndexFunc(list, func(x *cause) bool { return x.kind == c.kind && x.token == c.token && x.text == c.text }); i >= 0 {
			c = list[i]
		} else {
			list = append(list, c)
		}
		c.took += p.Took
		if name := string(p.Peer); !slices.Contains(c.peers, name) {
			c.peers = append(c.peers, name)
		}
	}
	slices.SortStableFunc(list, func(a, b *cause) int { return cmp.Compare(b.took, a.took) })
	return list
}

// waitedFor says what took most of the time until an entry.
func (r *run) waitedFor(s *story.Story) string {
	const most, named = 2, 4 // causes, and peers of each
	var said []string
	for _, c := range causes(s) {
		if len(said) == most || c.took < s.Waited/8 {
			break
		}
		was := " was "
		if len(c.peers) > 1 {
			was = " were "
		}
		text := c.text
		switch {
		case c.kind == story.Inside:
			text = words.Some(c.peers, named) + was + "inside"
		case c.kind == story.Local:
			text = words.Some(c.peers, named) + was + "processing"
		case c.kind == story.Message:
			text = "messages were on their way"
		case c.token > 0:
			text = fmt.Sprintf("the others could not yet rule out that %s was inside", r.holder(c.token))
		}
		said = append(said, fmt.Sprintf("%s (%s)", text, roughly(c.took)))
	}
	return strings.Join(said, ", and ")
}

// holder is the peer that entered with a token.
func (r *run) holder(token algo.Token) string {
	for _, e := range r.lock.entries {
		if e.token == token {
			return string(e.peer)
		}
	}
	return "the last holder"
}

// crashes says which peers were killed or lost the lock, and how it went on.
func (r *run) crashes() [][]document.Block {
	var list [][]document.Block
	inside := 0
	for _, b := range r.verdict.Broken {
		if b.Lock != r.lock.name {
			continue
		}
		if b.How == "killed" {
			inside++
		}
		if len(list) == summaryHolds {
			continue
		}
		what := fmt.Sprintf("%s was killed while it was inside.", b.Peer)
		if b.How == "lost" {
			what = fmt.Sprintf("%s lost the lock while it was inside.", b.Peer)
		}
		next := " Nobody has entered since."
		switch {
		case b.Next != "" && b.After > 0:
			next = fmt.Sprintf(" %s entered next, %s later.", b.Next, roughly(time.Duration(b.After)))
		case b.Next != "":
			next = fmt.Sprintf(" %s entered next.", b.Next)
		}
		list = append(list, item(bold(what), next))
	}
	switch outside := r.kills() - inside; {
	case outside > 0:
		text := "One peer was killed while it was not inside."
		if outside > 1 {
			text = fmt.Sprintf("Peers were killed %d times while they were not inside.", outside)
		}
		list = append(list, item(text))
	case len(list) == 0:
		list = append(list, item(bold("No peer crashed"), ", and no hold was lost."))
	}
	return list
}

// keyFigures are the figures of the first runs, with links as in summary.
func keyFigures(runs []*run, most int, part string) document.Table {
	t := document.Table{
		Head:    cells("run", "peers", "entries", "messages per entry", "median wait", "longest wait", "median time\nfrom exit to entry"),
		Columns: []document.Column{document.Left, document.Right, document.Right, document.Right, document.Right, document.Right, document.Right},
	}
	for _, r := range runs[:min(len(runs), most)] {
		name := say(r.name)
		if len(runs) > 1 {
			name = say(fmt.Sprintf("%d: %s", r.number, r.name))
		}
		if part != "" {
			name = say(to(r.id(part), name.Plain()))
		}
		row := cells(name, len(r.peers), r.verdict.Totals.Entries)
		if l := r.figures(); l != nil && l.Entries > 0 {
			row = append(row, say(fmt.Sprintf("%.1f", l.PerEntry)), say(roughly(time.Duration(l.Wait.P50))), say(roughly(time.Duration(l.Wait.Max))))
			if l.Handoff.Count > 0 {
				row = append(row, say(roughly(time.Duration(l.Handoff.P50))))
			}
		}
		t.Rows = append(t.Rows, row)
	}
	if more := len(runs) - most; more > 0 {
		t.Caption = say(words.Count(more, "more run"), " are not in this table.")
	}
	return t
}

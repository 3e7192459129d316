package report

import (
	"fmt"
	"slices"
	"time"

	"github.com/conchlock/conch/internal/lab/check"
	"github.com/conchlock/conch/internal/lab/report/document"
	"github.com/conchlock/conch/internal/text/words"
)

// verdictIn says in a few words what a verdict is.
func verdictIn(v check.Verdict) string {
	switch v {
	case check.True:
		return "sound"
	case check.False:
		return "NOT SOUND"
	}
	return "unknown"
}

// reason is the finding that matters most; nil if the run is sound.
func (r *run) reason() *check.Finding {
	v := r.verdict
	if v.Verdict == check.True || len(v.Findings) == 0 {
		return nil
	}
	if v.Verdict == check.False {
		return &v.Findings[0]
	}
	// What is missing in the record is the reason for other doubts, and comes last.
	last := v.Findings[len(v.Findings)-1].Rule
	return &v.Findings[slices.IndexFunc(v.Findings, func(f check.Finding) bool { return f.Rule == last })]
}

// doubtful says in a line why the run is not known to be sound; "" if it is.
func (r *run) doubtful() string {
	f := r.reason()
	if f == nil {
		return ""
	}
	at := ""
	if len(f.Lines) > 0 {
		at = " (" + f.Lines[0] + ")"
	}
	return fmt.Sprintf("%s: the verdict is %s: %s: %s%s; conch check %[1]s has it all", r.dir, verdictIn(r.verdict.Verdict), f.Rule, f.Text, at)
}

// judged is what the checker says of the run.
func (r *run) judged(d *draft) {
	v := r.verdict
	d.heading(2, r.id("verdict"), "Verdict: "+verdictIn(v.Verdict))
	var text string
	switch v.Verdict {
	case check.True:
		text = "No two peers held the lock at the same time"
		if v.Totals.Shared > 0 {
			text = "No lock had more holders than it has room for"
		}
		text += ", fencing tokens grew from entry to entry, and " + everyRequest([]*run{r}) + " was answered."
	case check.False:
		text = "A rule is broken. The lines below prove it."
	default:
		text = "The record is not complete enough to decide. What is missing is listed below."
	}
	d.key(text)
	t := document.Table{
		Head: cells("rule", "result", "decided by"), ID: r.id("rules"),
		Caption: say("The checker does not know the algorithm. It only reads the logs. ", mono("conch check"), " prints the same."),
	}
	for _, x := range v.Rules {
		t.Rows = append(t.Rows, cells(x.Name, bold(x.Answer()), x.Rests))
	}
	d.add(t)
	var list document.List
	for _, f := range v.Findings {
		text := say(bold(f.Rule), ": ", f.Text)
		if len(f.Lines) > 0 {
			text = append(text, say(" (", r.places(f.Lines, true), ")")...)
		}
		list.Items = append(list.Items, item(text))
	}
	if v.Omitted > 0 {
		list.Items = append(list.Items, item("and ", words.Count(v.Omitted, "more finding")))
	}
	for _, o := range v.Open {
		list.Items = append(list.Items, item(bold(string(o.Peer)), " still waits for lock ", quote(o.Lock), " when the record ends: request ", mono(o.Request), " (", r.at(o.Line, true), ")"))
	}
	if len(list.Items) > 0 {
		d.add(list)
	}
}

// setting says what was run.
func (r *run) setting(d *draft) {
	v := r.verdict
	d.heading(2, r.id("setting"), "The run")
	algorithm := "an algorithm that the logs do not name"
	switch len(v.Runs) {
	case 0:
	case 1:
		algorithm = "the algorithm " + v.Runs[0]
	default:
		algorithm = fmt.Sprintf("%d different algorithms (%v), so they refused each other", len(v.Runs), v.Runs)
	}
	text := say(fmt.Sprintf("%s with %s, %s in %s from %s on; the logs have %s. The folder of the run is called ",
		words.Count(len(r.peers), "peer"), algorithm, words.Count(v.Totals.Entries, "entry"), time.Duration(v.Totals.SpanNanoseconds).Round(time.Millisecond),
		r.begin.UTC().Format("2006-01-02 15:04:05 UTC"), words.Count(v.Totals.Events, "event")), mono(r.name), ".")
	if len(r.locks) > 1 && r.lock != nil {
		text = append(text, say(fmt.Sprintf(" There are %s; this part is about ", words.Count(len(r.locks), "lock")), quote(r.lock.name), ".")...)
	}
	d.paragraph(text)
	t := document.Table{
		Head:    cells("peer", "entries", "events", "starts", "kills", "at the end", "log"),
		Columns: []document.Column{document.Left, document.Right, document.Right, document.Right, document.Right},
		ID:      r.id("peers"),
	}
	for _, p := range v.Peers {
		t.Rows = append(t.Rows, cells(bold(string(p.Name)), p.Entries, p.Events, p.Starts, p.Kills, p.End, mono(string(p.Name)+".ndjson")))
	}
	d.add(t)
	if len(r.locks) > 1 {
		d.add(r.otherLocks())
	}
}

// otherLocks lists all locks, those with the most entries first.
func (r *run) otherLocks() document.Block {
	const most = 20
	t := document.Table{Head: cells("lock", "entries"), Columns: []document.Column{document.Left, document.Right}, Caption: say("The locks.")}
	for i, l := range r.byEntries() {
		if i == most {
			t.Caption = say("The locks with the most entries, of ", words.Count(len(r.locks), "lock"), ".")
			break
		}
		t.Rows = append(t.Rows, cells(quote(l.name), len(l.entries)))
	}
	return t
}

// Package report composes a report from the traces of runs. It opens with a summary
// of two pages at most. After that it says what happened and why, what it cost, and
// what the verdict rests on, and it has the logs themselves. The report for the
// assignment is shorter, and has parts of its own. The package knows no algorithm;
// what there is to say about one comes from outside.
package report

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/conchlock/conch/internal/lab/report/document"
	"github.com/conchlock/conch/internal/lab/report/primer"
	"github.com/conchlock/conch/internal/text/words"
)

// Options say what stands around the runs.
type Options struct {
	Title      string // empty: a title that fits
	Author     string // may be empty
	Repository string // a URL; empty: Module is printed instead
	Module     string
	Lock       string // the lock to show; empty: of each run the one with the most entries
	Algorithms func(name string) *Algorithm
	Summary    bool              // the summary alone
	Assignment bool              // the short report to hand in, instead of the summary and the details
	LogLines   int               // how many lines of logs there are at most; 0: LogLinesDefault
	Warn       func(text string) // is told of doubtful runs, and of requirements without evidence; may be nil
}

// LogLinesDefault is how many lines the appendix has at most, beside those that
// the report refers to: 150 pages or so.
const LogLinesDefault = 12_000

// Algorithm is what a report says about one.
type Algorithm struct {
	Name         string
	Primer       *primer.Primer
	Light, Heavy Formula
}

// Formula is what the literature says of the messages of an entry, of n peers.
type Formula struct {
	Text string
	Mean func(n int) (least, most float64) // between these lies the mean; nil: nothing is said
	Most func(n int) float64
}

// Compose makes the report on the runs in some folders. Equal runs and options
// give equal reports. An error says which folder cannot be read.
func Compose(dirs []string, o Options) (*document.Document, error) {
	var runs []*run
	for i, dir := range dirs {
		r, err := readRun(dir, i+1, o.Lock)
		if err != nil {
			return nil, err
		}
		runs = append(runs, r)
		if text := r.doubtful(); text != "" && o.Warn != nil {
			o.Warn(text)
		}
	}
	d := &draft{document.Document{Title: cmp.Or(o.Title, "A distributed lock at work"), Author: o.Author, Date: began(runs)}}
	d.Subject = "What peers without a central server did to enter a critical section one at a time, from their logs"
	if len(runs) == 1 {
		d.Subtitle = append(d.Subtitle, runs[0].what())
	}
	d.Subtitle = append(d.Subtitle, o.repository().Plain(), "Composed by conch report from the logs of "+words.Count(len(runs), "run"))
	var err error
	switch {
	case o.Summary:
		summary(d, runs, "")
	case o.Assignment:
		d.Title = cmp.Or(o.Title, "Distributed mutual exclusion")
		newAssignment(d, runs, &o).write()
		err = appendices(d, runs, &o)
	default:
		summary(d, runs, "run")
		details(d, runs, &o)
		err = appendices(d, runs, &o)
	}
	for _, r := range runs {
		if r.err != nil {
			return nil, r.err
		}
	}
	return &d.Document, err
}

// details is what stands between the summary and the appendix.
func details(d *draft, runs []*run, o *Options) {
	d.add(document.Break{}, document.Contents{})
	glossary(d)
	for _, r := range runs {
		r.part(d, o)
	}
}

// began is when the first of the runs did.
func began(runs []*run) time.Time {
	var first time.Time
	for _, r := range runs {
		if first.IsZero() || r.begin.Before(first) {
			first = r.begin
		}
	}
	return first
}

// title is what a run is called.
func (r *run) title() string {
	return fmt.Sprintf("Run %d: %s", r.number, r.what())
}

// what says who ran what.
func (r *run) what() string {
	what := words.Count(len(r.peers), "peer")
	name := r.algorithm()
	if p := primer.Of(name); p != nil {
		name = p.Title
	}
	if name != "" {
		what += ", " + name
	}
	return what
}

// repository says where the code is.
func (o *Options) repository() document.Text {
	if o.Repository == "" {
		return say("Go module ", mono(o.Module))
	}
	return say(document.Span{Text: o.Repository, Link: o.Repository})
}

// part is what there is to say about one run.
func (r *run) part(d *draft, o *Options) {
	d.heading(1, r.id("run"), r.title())
	r.setting(d)
	if r.lock == nil {
		d.paragraph("Nobody wanted a lock.")
	} else {
		r.order(d)
		r.examples(d)
		r.broken(d)
		r.messages(d)
		r.cost(d, o.Algorithms(r.algorithm()))
	}
	r.judged(d)
}

// examples tells an entry in full, and the one that had to wait for the most
// others.
func (r *run) examples(d *draft) {
	e := r.shown
	if e == nil {
		return
	}
	r.full(d, e, r.id("example"), fmt.Sprintf("One entry, message by message: entry %d, of %s", e.number, e.peer),
		func(told) document.Text {
			return say("The sequence of messages that led to one entry, as a table and as a picture. Every row can be found in the logs.")
		})
	if busiest := r.lock.busiest(); busiest != nil && busiest != e {
		r.full(d, busiest, r.id("contended"), fmt.Sprintf("A contended entry: entry %d, of %s", busiest.number, busiest.peer),
			func(x told) document.Text {
				return say(fmt.Sprintf("%s came between its request and its entry.", words.Count(len(x.story.Between), "hold")))
			})
	}
}

// appendices has the logs of all runs.
func appendices(d *draft, runs []*run, o *Options) error {
	lines, peers := cmp.Or(o.LogLines, LogLinesDefault), 0
	for _, r := range runs {
		peers += len(r.peers) + 1 // and the shared file
	}
	upkeep := slices.ContainsFunc(runs, (*run).hasUpkeep)
	for _, r := range runs {
		if err := r.appendix(d, max(1, lines/max(1, peers)), upkeep); err != nil {
			return err
		}
	}
	return nil
}

// glossary explains the few words that the report needs.
func glossary(d *draft) {
	term := func(word, text string) []document.Block { return item(bold(word), " ", text) }
	list := document.List{Items: [][]document.Block{
		term("Peer:", "one of these programs. All run the same code."),
		term("Lock, critical section:", "only one peer at a time may hold the lock. The critical section is what it does while it holds the lock. A peer requests the lock, enters, and exits."),
		term("Happened before:", "an event happened before another if it was earlier at the same peer, or if it sent a message that the other received, or if a chain of such steps leads from one to the other. Nothing else is certain about the order of events at different peers."),
		term("Clock, Lamport time:", "each peer counts its steps. When it receives a message with a larger number, it continues from there. So if an event happened before another, its number is smaller."),
		term("Stamp:", "the Lamport time of a request and the name of its peer, such as 5.b. No two requests have the same stamp, so all peers put them in the same order."),
		term("Fencing token:", "a number that comes with each entry and is larger than those of all earlier entries that exclude it. Whatever the lock protects can refuse a number that is smaller than one it has seen. Some algorithms also pass a token from peer to peer, which is something else: the right to enter."),
	}}
	d.add(document.Heading{Level: 1, ID: "words", Text: say("Terms"), Here: true})
	d.paragraph("Programs on different machines share something that only one of them may use at a time. They share no memory and no clock, and there is no server. All they can do is send each other messages, which take time. This report shows how they agreed, and proves it from their logs.")
	d.add(list)
}

// Package report composes a report from the traces of runs. It opens with a summary
// of two pages at most. After that it says what happened and why, what it cost, and
// what the verdict rests on, and it has the logs themselves. It knows no algorithm;
// what there is to say about one comes from outside.
package report

import (
	"fmt"
	"net/url"
	"path"
	"strings"
	"time"

	"github.com/conchlock/conch/internal/lab/report/document"
	"github.com/conchlock/conch/internal/lab/report/wording"
)

// Options say what stands around the runs.
type Options struct {
	Title      string // empty: a title that fits
	Author     string // may be empty
	Repository string // a URL; empty: Module is printed instead
	Module     string
	Lock       string // the lock to show; empty: of each run the one with the most entries
	Algorithms func(name string) *Algorithm
	Guarantees []byte            // what is promised, as Markdown
	Summary    bool              // the summary alone
	Assignment bool              // for the assignment: with its requirements, the algorithm, and what is promised
	LogLines   int               // how many lines of logs there are at most; 0: LogLinesDefault
	Warn       func(text string) // is told of each run that is not known to be sound; may be nil
}

// LogLinesDefault is how many lines the appendix has at most, beside those that
// the report refers to: 150 pages or so.
const LogLinesDefault = 12_000

// Algorithm is what a report says about one.
type Algorithm struct {
	Name         string
	Chapter      []byte // Markdown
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
	d := &document.Document{Title: o.Title, Author: o.Author, Date: began(runs)}
	if d.Title == "" {
		d.Title = "A distributed lock at work"
	}
	d.Subject = "What peers without a central server did to enter a critical section one at a time, from their logs"
	if len(runs) == 1 {
		d.Subtitle = append(d.Subtitle, runs[0].what())
	}
	d.Subtitle = append(d.Subtitle, o.repository().Plain())
	first, err := summary(runs, !o.Summary)
	d.Blocks = first
	if o.Summary || err != nil {
		return d, err
	}
	d.Blocks = append(d.Blocks, document.Break{}, document.Contents{})
	if o.Assignment {
		d.Blocks = append(d.Blocks, asked(runs, &o)...)
	}
	d.Blocks = append(d.Blocks, words(&o)...)
	for _, r := range runs {
		part, err := r.part(&o)
		if err != nil {
			return nil, err
		}
		d.Blocks = append(d.Blocks, part...)
	}
	if o.Assignment {
		rest, err := background(runs, &o)
		if err != nil {
			return nil, err
		}
		d.Blocks = append(d.Blocks, rest...)
	}
	logs, err := appendices(runs, &o)
	d.Blocks = append(d.Blocks, logs...)
	return d, err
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
	what := wording.Count(len(r.peers), "peer")
	if name := r.algorithm(); name != "" {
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

// link turns a relative link of a page in the documentation into one to the
// repository; there is none without it.
func (o *Options) link(folder string) func(string) string {
	return func(target string) string {
		u, err := url.Parse(target)
		switch {
		case err != nil, o.Repository == "" && !u.IsAbs(), strings.HasPrefix(target, "#"):
			return ""
		case u.IsAbs():
			return target
		}
		return strings.TrimSuffix(o.Repository, "/") + "/blob/main/" + path.Join(folder, u.Path)
	}
}

// part is what there is to say about one run.
func (r *run) part(o *Options) ([]document.Block, error) {
	name := r.algorithm()
	blocks := []document.Block{document.Heading{Level: 1, ID: r.id("run"), Text: say(r.title())}}
	blocks = append(blocks, r.setting()...)
	if r.lock == nil {
		blocks = append(blocks, document.Paragraph{Text: say("Nobody wanted a lock.")})
		return append(blocks, r.judged()...), nil
	}
	for _, section := range []func() ([]document.Block, error){r.order, r.examples, r.broken} {
		of, err := section()
		if err != nil {
			return nil, err
		}
		blocks = append(blocks, of...)
	}
	blocks = append(blocks, r.messages()...)
	blocks = append(blocks, r.cost(o.Algorithms(name))...)
	return append(blocks, r.judged()...), nil
}

// examples tells an entry in full, and the one that had to wait for the most
// others.
func (r *run) examples() ([]document.Block, error) {
	e := r.shown
	if e == nil {
		return nil, nil
	}
	blocks, err := r.full(e, r.id("example"), fmt.Sprintf("One entry, message by message: entry %d, of %s", e.number, e.peer),
		func(told) document.Text {
			return say("The sequence of messages that led to one entry, as a table and as a picture. Every row can be found in the logs.")
		})
	if err != nil {
		return nil, err
	}
	if busiest := r.lock.busiest(); busiest != nil && busiest != e {
		more, err := r.full(busiest, r.id("contended"), fmt.Sprintf("A contended entry: entry %d, of %s", busiest.number, busiest.peer),
			func(x told) document.Text {
				return say(fmt.Sprintf("%s came between its request and its entry.", wording.Count(len(x.story.Between), "hold")))
			})
		if err != nil {
			return nil, err
		}
		blocks = append(blocks, more...)
	}
	return blocks, nil
}

// background has the chapters of the algorithms that ran, and what is promised.
func background(runs []*run, o *Options) ([]document.Block, error) {
	var blocks []document.Block
	seen := map[string]bool{}
	for _, r := range runs {
		for _, name := range r.verdict.Runs {
			a := o.Algorithms(name)
			if a == nil || seen[name] {
				continue
			}
			seen[name] = true
			of, err := chapter(a, o)
			if err != nil {
				return nil, fmt.Errorf("the chapter on %s: %w", name, err)
			}
			blocks = append(blocks, of...)
		}
	}
	if len(o.Guarantees) == 0 {
		return blocks, nil
	}
	of, err := document.Markdown(o.Guarantees, document.MarkdownOptions{Name: "guarantees.md", Level: 1, Prefix: "guarantees-", Link: o.link("docs/")})
	if err != nil {
		return nil, fmt.Errorf("the guarantees: %w", err)
	}
	return append(blocks, of...), nil
}

// appendices has the logs of all runs.
func appendices(runs []*run, o *Options) ([]document.Block, error) {
	lines, peers := o.LogLines, 0
	if lines == 0 {
		lines = LogLinesDefault
	}
	for _, r := range runs {
		peers += len(r.peers) + 1 // and the shared file
	}
	var blocks []document.Block
	for _, r := range runs {
		of, err := r.appendix(max(1, lines/max(1, peers)))
		if err != nil {
			return nil, err
		}
		blocks = append(blocks, of...)
	}
	return blocks, nil
}

// words explains the few words that the report needs.
func words(o *Options) []document.Block {
	item := func(word, text string) []document.Block {
		return []document.Block{document.Paragraph{Text: say(bold(word), " ", text)}}
	}
	list := document.List{Items: [][]document.Block{
		item("Peer:", "one of these programs. All run the same code."),
		item("Lock, critical section:", "only one peer at a time may hold the lock. The critical section is what it does while it holds the lock. A peer requests the lock, enters, and exits."),
		item("Happened before:", "an event happened before another if it was earlier at the same peer, or if it sent a message that the other received, or if a chain of such steps leads from one to the other. Nothing else is certain about the order of events at different peers."),
		item("Clock, Lamport time:", "each peer counts its steps. When it receives a message with a larger number, it continues from there. So if an event happened before another, its number is smaller."),
		item("Stamp:", "the Lamport time of a request and the name of its peer, such as 5.b. No two requests have the same stamp, so all peers put them in the same order."),
		item("Token (fencing token):", "a number that comes with each entry and is larger than all earlier ones. Whatever the lock protects can refuse a token that is smaller than one it has seen."),
	}}
	if o.Assignment {
		list.Items = append(list.Items, item("T:", "the time that a message takes."))
	}
	return []document.Block{
		document.Heading{Level: 1, ID: "words", Text: say("Terms"), Here: !o.Assignment},
		document.Paragraph{Text: say("Programs on different machines share something that only one of them may use at a time. They share no memory and no clock, and there is no server. All they can do is send each other messages, which take time. This report shows how they agreed, and proves it from their logs.")},
		list,
	}
}

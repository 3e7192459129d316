package report

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/conchlock/conch/internal/lab/check"
	"github.com/conchlock/conch/internal/lab/history"
	"github.com/conchlock/conch/internal/lab/report/document"
	"github.com/conchlock/conch/internal/lab/report/primer"
	"github.com/conchlock/conch/internal/text/plain"
	"github.com/conchlock/conch/internal/text/words"
	"github.com/conchlock/conch/internal/trace"
)

// citedAround is how many lines before and after one that is referred to are in
// the appendix, if the log is too long to be there as a whole.
const citedAround = 3

// appendix has the logs of all peers, at most so many lines of each beside those
// that the report refers to. It comes last: by then all references are known.
// Upkeep is as for legend.
func (r *run) appendix(d *draft, most int, upkeep bool) error {
	d.heading(1, r.id("logs"), fmt.Sprintf("Appendix: the logs of run %d", r.number))
	d.paragraph("What each peer recorded, line by line: the number of the line in ", mono(r.name+"/NAME"+trace.Suffix),
		", the peer's wall clock (UTC), its Lamport time, and what happened. Entries, exits and deaths stand out. References such as ", mono("a:17"), " mean line 17 of the log of peer a.")
	if r.number == 1 {
		r.legend(d, upkeep)
	}
	r.showSetup(d)
	arrived, err := r.arrivedUnacknowledged()
	if err != nil {
		return err
	}
	readers, _, err := history.Dir(r.dir, false)
	if err != nil {
		return err
	}
	for _, reader := range readers {
		if err := r.logOf(d, reader, most, arrived); err != nil {
			return err
		}
	}
	return r.section(d, most)
}

// arrivedUnacknowledged returns the messages that were received, although their senders got no
// acknowledgement. Either event can come first in the run, so this takes a pass of its own.
func (r *run) arrivedUnacknowledged() (map[trace.MessageID]bool, error) {
	if len(r.unacknowledged) == 0 {
		return nil, nil
	}
	m, err := r.merger()
	if err != nil {
		return nil, err
	}

	arrived := map[trace.MessageID]bool{}
	for e := range m.Events() {
		if e.Kind == trace.Receive && r.unacknowledged[e.Message.ID] {
			arrived[e.Message.ID] = true
		}
	}
	return arrived, nil
}

// legend explains the words of the logs that the chapters do not use. Upkeep says whether any log has some.
func (r *run) legend(d *draft, upkeep bool) {
	text := say("An ", bold("incarnation"), " is one life of a peer, from a start to a stop or crash. After a crash, its clock jumps ahead of ",
		"all times that it may have used. ", mono("a-1-4"), " names the fourth message of the first incarnation of a. ",
		"When a connection closes, as at the end of a run, a peer logs each message that is not yet acknowledged. ",
		"Such a line is not shown if the message did arrive.")
	if upkeep {
		text = say(text, " ", bold("Upkeep"), " marks messages that no entry needs.")
	}
	if p := primer.Of(r.algorithm()); p != nil && p.Logs != "" {
		text = say(text, " ", p.Logs)
	}
	d.paragraph(text)
}

// logOf has the log of one peer. Notes in it have no number. Arrived is as from arrivedUnacknowledged.
func (r *run) logOf(d *draft, reader *history.Reader, most int, arrived map[trace.MessageID]bool) error {
	defer reader.Close()
	d.heading(2, "", "Peer ", mono(string(reader.Peer())))

	var log document.Log
	open, total := "", 0
	left, folded := 0, 0 // lines since the last one that was shown: beyond the limit, and about arrived messages
	note := func(text string) { log.Lines = append(log.Lines, document.LogLine{Text: text, Strong: true}) }
	skipped := func() {
		if folded > 0 {
			text := fmt.Sprintf("%d lines about closed connections are not shown.", folded)
			if folded == 1 {
				text = "1 line about a closed connection is not shown."
			}
			log.Lines = append(log.Lines, document.LogLine{Text: text})
		}
		if left > 0 {
			note(fmt.Sprintf("%s left out here; %s in the run's folder has them", words.Count(left, "line"), open))
		}
		left, folded = 0, 0
	}

	for {
		var l history.Line
		err := reader.Next(&l)
		var problem *history.Problem
		switch {
		case errors.As(err, &problem):
			skipped()
			note("the record ends here, or cannot be read on: " + problem.Reason)
			fallthrough
		case err == io.EOF:
			skipped()
			d.add(log)
			return nil
		case err != nil:
			return err
		}
		if base := filepath.Base(l.Pos.File); base != open {
			skipped()
			if open != "" {
				d.add(log)
			}
			open, log = base, document.Log{ID: r.logID(file(l.Pos.File))}
		}

		name := file(l.Pos.File)
		if total++; total > most && !r.near(name, l.Pos.Line) {
			left++
			continue
		}

		// Acknowledgements are sent late, so each short run ends with many such lines.
		harmless := l.Unacknowledged() && arrived[l.Message.ID]
		needed := l.Gap != "" || r.cited[history.Pos{File: name, Line: l.Pos.Line}]
		if harmless && !needed {
			folded++
			continue
		}

		skipped()
		if l.Gap != "" {
			note("something is missing here: " + l.Gap)
		}
		text := logText(&l.Event, len(r.locks) > 1)
		switch {
		case harmless:
			text += fmt.Sprintf("; %s has received it", l.Message.To)
		case l.Unacknowledged():
			text += fmt.Sprintf("; no log shows that %s has received it", l.Message.To)
		}
		log.Lines = append(log.Lines, document.LogLine{Number: l.Pos.Line, Text: text, Strong: standsOut(&l.Event)})
	}
}

// standsOut reports whether an event begins or ends a hold.
func standsOut(e *trace.Event) bool {
	return e.Kind == trace.Enter || e.Kind == trace.Exit || e.Kind == trace.Lost || e.Kind == trace.Crash
}

// near says that a line is referred to, or close to one that is.
func (r *run) near(name string, line int) bool {
	for i := line - citedAround; i <= line+citedAround; i++ {
		if r.cited[history.Pos{File: name, Line: i}] {
			return true
		}
	}
	return false
}

// logText writes an event as a line.
func logText(e *trace.Event, locks bool) string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s %5d  %s", e.At.UTC().Format("15:04:05.000000"), e.Clock, trace.Phrase(e))
	if e.Lock != "" && locks {
		fmt.Fprintf(&b, " [lock %q]", e.Lock)
	}
	switch e.Kind {
	case trace.Start:
		fmt.Fprintf(&b, " incarnation %d", e.Incarnation)
		if e.Algorithm != "" {
			b.WriteString(" of " + e.Algorithm)
		}
	case trace.Enter, trace.Extend, trace.Exit, trace.Lost, trace.Ticket, trace.LetGo, trace.Resume:
		fmt.Fprintf(&b, " fencing-token=%d", e.Token)
	}
	if e.Lease > 0 {
		fmt.Fprintf(&b, " lease=%v", e.Lease)
	}
	if m := e.Message; m != nil {
		b.WriteString(" " + m.ID.String())
		for _, f := range m.Fields {
			fmt.Fprintf(&b, " %s=%s", f.Key, f.Value)
		}
		if m.Upkeep {
			b.WriteString(" (upkeep)")
		}
	}
	if e.Reason != "" && e.Kind != trace.Note {
		b.WriteString(trace.ReasonSuffix(e.Kind, e.Reason))
	}
	return b.String()
}

// section is the file that all peers write to when they are inside, if the run has one.
func (r *run) section(d *draft, most int) error {
	f, err := history.OpenFile(filepath.Join(r.dir, check.SectionFile))
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	defer f.Close()
	log := document.Log{ID: r.id("section")}
	d.heading(2, "", "The shared file, ", mono(check.SectionFile))
	d.paragraph("Every peer appends a line when it has entered and another before it leaves, with its fencing token.")
	lines := bufio.NewScanner(plain.Reader(f))
	n := 0
	for lines.Scan() {
		if n++; n <= most {
			log.Lines = append(log.Lines, document.LogLine{Number: n, Text: lines.Text()})
		}
	}
	d.add(log)
	switch {
	case lines.Err() != nil:
		d.key("It cannot be read on: ", lines.Err().Error())
	case n > most:
		d.remark(words.Count(n-most, "more line"), " are in the run's folder.")
	}
	return nil
}

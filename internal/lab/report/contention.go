package report

import (
	"fmt"
	"slices"
	"strings"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/lab/report/document"
	"github.com/conchlock/conch/internal/text/words"
)

// contention discusses an early entry that had to wait for another. Little has happened before such an
// entry, so all of it can be shown, and a reader can check each line against the rules.
func (a *assignment) contention() {
	r := a.calm
	e, title := r.earlyContended(), "A contended entry"
	if e == nil {
		e, title = r.shown, "An entry"
	}
	a.part("contention", title)

	var list []told
	if e != nil {
		list = r.tell(e)
	}
	if len(list) == 0 {
		a.paragraph("The logs have no entry whose history can be shown.")
		return
	}
	x, before := list[0], r.pastOf(e)

	a.paragraph(fmt.Sprintf("This is entry %d of run %d. ", x.number, r.number), a.turn(x),
		" The lines that are cited here are in ", to(r.id("logs"), fmt.Sprintf("the logs of run %d", r.number)), ".")
	a.quotePast(x, before)
	if before.exit != nil {
		a.paragraph(bold("Safety (R2). "), a.safety(x, before))
	}
	a.paragraph(bold("Liveness (R3). "), r.liveness(x))
	a.drawPast(x, before)
}

// earlyContended returns the contended entry to discuss, or nil if there is none. It prefers an entry
// whose whole past can be shown.
func (r *run) earlyContended() *entry {
	candidates := r.firstContended()
	for _, e := range candidates {
		if r.pastOf(e).whole != nil {
			return e
		}
	}
	if len(candidates) == 0 {
		return nil
	}
	return candidates[0]
}

// hasClearContention reports whether a run has the best kind of example: an entry whose request a
// holder knew of, and whose whole past can be shown.
func (r *run) hasClearContention() bool {
	candidates := r.firstContended()
	return len(candidates) > 0 && candidates[0].knownToHolder && r.pastOf(candidates[0]).whole != nil
}

// showsComparison reports whether the request of a run's example was compared with those that it waited
// for. The run must have a contended entry.
func (r *run) showsComparison() bool {
	e := r.firstContended()[0]
	return wereCompared(append(r.lock.waitedFor(e), e))
}

// firstContended returns up to two entries that had to wait, the better example first: the first one
// whose request a holder knew of, and the first one that was asked for before a holder left by the
// wall clock. In the second case the holder may have left before the request arrived, so that the logs
// show no peer that makes another wait.
func (r *run) firstContended() []*entry {
	l := r.lock
	if l == nil {
		return nil
	}
	knownToHolder := func(e *entry) bool { return e.knownToHolder }
	askedBeforeExit := func(e *entry) bool {
		return slices.ContainsFunc(l.waitedFor(e), func(hold *entry) bool { return hold.endedAt.After(e.askedAt) })
	}

	var list []*entry
	for _, waited := range []func(*entry) bool{knownToHolder, askedBeforeExit} {
		i := slices.IndexFunc(l.entries, func(e *entry) bool { return waited(e) && l.telling(e) })
		if i >= 0 {
			list = append(list, l.entries[i])
		}
	}
	return slices.Compact(list)
}

// turn says whom an entry had to wait for, and whether the stamps explain that order.
func (a *assignment) turn(x told) string {
	const most = 5 // requests in a sentence
	if !slices.Contains(a.calm.firstContended(), x.entry) {
		return "Peer " + x.story.Because
	}

	served := append(a.calm.lock.waitedFor(x.entry), x.entry)
	allKnown := !slices.ContainsFunc(served, func(e *entry) bool { return !e.known() })
	if len(served) > most || !allKnown {
		return fmt.Sprintf("Peer %s had to wait until %s had ended.", x.peer, words.Count(len(served)-1, "other hold"))
	}

	var peers, stamps []string
	for _, e := range served {
		peers, stamps = append(peers, string(e.peer)), append(stamps, e.stamp.String())
	}
	order := peers[0] + " entered, then " + strings.Join(peers[1:], ", then ")
	text := fmt.Sprintf("Peer %s had to wait for %s. ", x.peer, words.Join(peers[:len(peers)-1], "and"))
	if !x.knownToHolder {
		text = fmt.Sprintf("Peer %s asked before %s had left. ", x.peer, peers[len(peers)-2])
	}
	requests := "The requests had the stamps " + words.Join(stamps, "and") + ". "
	if hasEqualTimes(served) {
		requests += "At equal times, the name that sorts first counts as older. "
	}

	algorithm := a.Algorithms(a.calm.algorithm())
	oldestFirst := slices.IsSortedFunc(served, func(e, f *entry) int { return e.stamp.Compare(f.stamp) })
	switch {
	case algorithm == nil:
		return text + "First " + order + "."
	case !algorithm.Primer.Stamps:
		return text + "First " + order + ". In this algorithm, the stamps do not decide the order."
	case oldestFirst && !wereCompared(served):
		return text + "First " + order + ". The logs do not show that the stamps decided this order."
	case oldestFirst:
		return text + requests + "The oldest goes first, so " + order + "."
	}
	return text + requests + "First " + order + ", so an older request was overtaken."
}

// wereCompared reports whether each request met the next one at a peer that waited with one of the two.
func wereCompared(entries []*entry) bool {
	for i, next := range entries[1:] {
		e := entries[i]
		if !slices.Contains(e.rivals, next.stamp) && !slices.Contains(next.rivals, e.stamp) {
			return false
		}
	}
	return true
}

// hasEqualTimes reports whether two requests have the same Lamport time.
func hasEqualTimes(entries []*entry) bool {
	times := map[algo.Time]bool{}
	for _, e := range entries {
		times[e.stamp.Time] = true
	}
	return len(times) < len(entries)
}

// quotePast adds the table of an entry, after a paragraph that says which lines it has.
func (a *assignment) quotePast(x told, before *past) {
	r := a.calm
	if before.whole != nil {
		a.paragraph("The table has every line about the lock that ", bold("happened before"), " this entry: each line that leads to it ",
			"through steps of one peer and through messages. So each step can be checked against the rules.")
		var all excerpt
		for _, line := range before.whole {
			all.places = append(all.places, line.pos.String())
		}
		a.quote(r, x, all, fmt.Sprintf("All that led to entry %d of run %d.", x.number, r.number))
		return
	}

	which := fmt.Sprintf("the lines of %s from its request to its entry", x.peer)
	if before.exit != nil {
		which += fmt.Sprintf(", and the exit of %s", before.exit.Peer)
	}
	a.paragraph("Too much happened before this entry to show all of it. The table has only ", which, ".")
	a.quote(r, x, shorten(before.own, pastMax), fmt.Sprintf("Entry %d of run %d: %s. Other lines are left out.", x.number, r.number, which))
}

// safety follows the messages from the last exit to an entry.
func (a *assignment) safety(x told, before *past) document.Text {
	r, exit, news := a.calm, before.exit, before.news
	text := say("Peer ", string(exit.Peer), " left at ", r.line(exit.Pos, false), ". ")
	if !before.ordered {
		return say(text, "The logs show no messages that lead from there to the entry of ", string(x.peer), " at ", r.line(x.pos, false), ". ",
			a.section("why"), " has the checker's verdict.")
	}

	if news != nil {
		kind := strings.ToUpper(news.Message.Kind) // as in the rules
		if news.Message.From == exit.Peer {
			text = say(text, "After that it sent ", kind)
		} else {
			text = say(text, "From there, a chain of messages leads to the ", kind, " of ", string(news.Message.From))
		}
		text = say(text, ", which peer ", string(x.peer), " received at ", r.line(news.Pos, false), ". ")
	}
	return say(text, "Only then did peer ", string(x.peer), " enter, at ", r.line(x.pos, false), ". ",
		"So the exit happened before the entry, whatever the wall clocks show.")
}

// liveness says how long an entry waited, and for what.
func (r *run) liveness(x told) document.Text {
	text := say("Peer ", string(x.peer), " asked at ", r.line(x.askedPos, false), " and entered ", roughly(x.waited()),
		" later, at ", r.line(x.pos, false), ".")
	if why := r.waitedFor(x.story); why != "" {
		text = say(text, " It waited mainly because ", why, ".")
	}
	return text
}

// drawPast adds the diagram of an entry. It begins where the table does, and ends with the hold.
func (a *assignment) drawPast(x told, before *past) {
	r := a.calm
	part := r.sinceRequest(x.entry)
	part.Path = x.path
	caption := fmt.Sprintf("Entry %d of run %d. Each peer has a line, and arrows are messages. ", x.number, r.number) +
		"Steps at nearly the same time share a row, which has the time of the first. "
	if before.whole == nil {
		a.diagram(r, part, caption+"What led to the entry stands out. Earlier messages are left out.")
		return
	}

	part.Upkeep = true // The table has upkeep, too.
	for _, line := range before.whole {
		part.Path.Add(line.place)
		if line.at.Before(part.Path.From) {
			part.Path.From = line.at
		}
	}
	a.diagram(r, part, caption+"The messages of the table stand out.")
}

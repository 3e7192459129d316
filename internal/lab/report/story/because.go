package story

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/conchlock/conch/internal/text/age"
	"github.com/conchlock/conch/internal/text/words"
	"github.com/conchlock/conch/internal/trace"
)

// most is how many peers a sentence names.
const most = 4

// because says why this peer entered at this place. Every clause follows from
// what happened before what; nothing is assumed of the algorithm.
func (t *tale) because() string {
	var inside, then []*node
	for _, enter := range t.between {
		if t.request.after(enter) || !enter.after(t.request) && !enter.At.After(t.request.At) {
			inside = append(inside, enter)
		} else {
			then = append(then, enter)
		}
	}
	var why []string
	for _, enter := range inside {
		why = append(why, fmt.Sprintf("%s was inside when it asked (%s), %s", enter.Peer, mention(enter), t.until(enter)))
	}
	background := ""
	switch {
	case len(inside) > 0:
	case len(then) > 0:
		why = append(why, fmt.Sprintf("%s got in ahead of it", then[0].Peer))
		background = fmt.Sprintf(" When %s asked, %s was not yet inside%s.", t.enter.Peer, then[0].Peer, t.lastDeath())
	case len(t.beside) > 0:
		why = append(why, "there was room "+t.company())
	default:
		why = append(why, t.roomThen()+", and nobody entered in between")
	}
	known := ""
	if t.request.past.Blind {
		known = ", as far as the record shows," // it lacks what was before
	}
	text := fmt.Sprintf("%s entered %s because%s %s.", t.enter.Peer, ordinal(t.place), known, strings.Join(why, "; "))
	text += t.enteredMeanwhile(then, len(inside) > 0)
	if len(t.between) > 0 && len(t.beside) > 0 {
		text += fmt.Sprintf(" Peer %s entered %s.", t.enter.Peer, t.company())
	}
	if t.request.Waited > 0 {
		text += fmt.Sprintf(" Peer %s had waited for %s with the request of another of its callers.", t.enter.Peer, length(t.request.Waited))
	}
	text += t.itTook() + t.wentAhead() + background
	if t.request.Hidden {
		text += " Any wait for the end of a reservation came before this request."
	}
	return text
}

// enteredMeanwhile has two sentences for each entry that came while the request was open: its rank, and
// its hold. If afterHolder is set, the text has already named a holder, whom the first entry follows.
func (t *tale) enteredMeanwhile(entries []*node, afterHolder bool) string {
	text := ""
	for i, enter := range entries {
		if i == most-1 && len(entries) > most {
			return text + t.manyBetween(entries[i:])
		}

		opening := "Then"
		if i == 0 && !afterHolder {
			opening = "Peer"
		}
		text += fmt.Sprintf(" %s %s entered %s. It got %s, %s.", opening, enter.Peer, t.ranking(enter), mention(enter), t.stayed(enter))
	}
	return text
}

// nobodyInside says so of the moment of the request, and how the last hold
// before it ended, if that was by a death.
func (t *tale) nobodyInside() string {
	if t.k-2-t.stood < 0 {
		return "nobody was inside when it asked"
	}
	return "the last holder was no longer inside when it asked" + t.lastDeath()
}

// lastDeath is a remark on the last hold before the request, if that ended by a death.
func (t *tale) lastDeath() string {
	i := t.k - 2 - t.stood
	if i < 0 || t.stood > len(t.between) {
		return ""
	}
	enter := t.entries[i]
	if how := t.endOf(enter); how != trace.Crash && how != trace.Start {
		return ""
	}
	before := max(0, t.request.At.Sub(death(t.ends[enter]).At))
	return fmt.Sprintf(" (%s had been killed inside, with fencing token %d, %s before)", t.ends[enter].Peer, enter.Token, length(before))
}

// until says how a hold ended.
func (t *tale) until(enter *node) string {
	end := t.madeRoom(enter)
	if end == nil {
		return "and the record does not say how that ended"
	}
	at := fmt.Sprintf("%+.2f ms", death(end).At.Sub(t.request.At).Seconds()*1000)
	switch end.Kind {
	case trace.Lost:
		if end.At.After(t.enter.At) {
			return "and had lost the lock when it noticed that, at " + at
		}
		return "until it lost the lock at " + at
	case trace.Extend:
		return "until it let others in beside it at " + at
	case trace.LetGo:
		return "until " + string(end.Peer) + " let its hold go at " + at
	case trace.Exit:
		if end.Peer != enter.Peer {
			return "and then through " + string(end.Peer) + " until " + at
		}
		return "until " + at
	case trace.Crash:
		return "until it was killed at " + at
	}
	return "until it was killed, after " + at
}

// stayed is until, for a sentence that has said that the peer entered.
func (t *tale) stayed(enter *node) string {
	text := t.until(enter)
	if strings.HasPrefix(text, "until ") {
		return "and stayed " + text
	}
	return text
}

// ranking compares the request that led to another entry with this one.
func (t *tale) ranking(enter *node) string {
	asked := t.before(enter, trace.Request)
	if asked == nil {
		return "with a request that is not in the record"
	}
	mine, its := t.request.Stamp(), asked.Stamp()
	isFirst := its.Compare(mine) < 0
	request, order := "a newer request", "after"
	if isFirst {
		request, order = "an older request", "before"
	}
	if its.Time == mine.Time {
		request, order = "a request of the same Lamport time", "sorts "+order
	}

	text := fmt.Sprintf("with %s (%s %s %s)", request, its, order, mine)
	if !isFirst && !enter.after(t.request) {
		text += ", unaware of this one"
	}
	return text
}

// manyBetween counts the rest of those that entered in between.
func (t *tale) manyBetween(rest []*node) string {
	older := 0
	for _, enter := range rest {
		if asked := t.before(enter, trace.Request); asked != nil && asked.Stamp().Compare(t.request.Stamp()) < 0 {
			older++
		}
	}
	last := rest[len(rest)-1]
	return fmt.Sprintf(" Then others entered %d times, %d of them with an older request. The last was %s, which got %s, %s.",
		len(rest), older, last.Peer, mention(last), t.stayed(last))
}

// itTook says what led to the entry since the last hold, death or wait for a
// clock on the way.
func (t *tale) itTook() string {
	subject := "It"
	if len(t.between) > 0 { // The sentence before may be about another peer.
		subject = "Peer " + string(t.enter.Peer)
	}
	if len(t.parts) == 0 {
		return " " + subject + " did not have to wait" + reason(t.enter) + "."
	}
	from := 0
	for i := range t.parts {
		if t.parts[i].Kind == Inside {
			from = i
		}
	}
	after := subject + " waited "
	if p := t.parts[from]; p.Kind == Inside {
		after = fmt.Sprintf("After %s %s, %s waited ", p.Peer, ended(&p), t.enter.Peer)
		from++
	}
	var took []string
	for _, p := range t.parts[from:] {
		switch p.Kind {
		case Message:
			took = append(took, "for the "+p.Text)
		case Down:
			took = append(took, fmt.Sprintf("%s until %s was running (%s)", length(p.Took), p.Peer, p.Why))
		case Clock:
			took = append(took, fmt.Sprintf("%s until a timer at %s expired", length(p.Took), p.Peer))
		case Contact:
			took = append(took, fmt.Sprintf("%s until %s and %s were connected", length(p.Took), p.Peer, p.Other))
		case Local:
			if p.Why != "" {
				took = append(took, fmt.Sprintf("%s until %s was stopped", length(p.Took), p.Peer))
			}
		case Wish:
			took = append(took, wished(&p))
		}
	}
	if len(took) == 0 {
		return ""
	}
	if n := len(took) - most; n > 1 {
		took = slices.Replace(took, most/2, len(took)-most/2, fmt.Sprintf("for %d more steps", n))
	}
	return " " + after + strings.Join(took, ", then ") + "."
}

// ended says how the hold of a part ended, once it has. Others may have
// entered since, so the sentence names whose it was.
func ended(p *Part) string {
	switch p.Why {
	case "":
		return "had left"
	case whyLost:
		return "had lost the lock"
	case whyShared:
		return "had let others in"
	}
	return "had been killed"
}

func wished(p *Part) string {
	if p.Why != "" {
		return fmt.Sprintf("%s until %s gave up", length(p.Took), p.Peer)
	}
	return fmt.Sprintf("%s until %s asked, too", length(p.Took), p.Peer)
}

// wentAhead names the peers whose older requests were open, and stayed so.
func (t *tale) wentAhead() string {
	var ahead []string
	unknown := true
	for _, name := range slices.Sorted(maps.Keys(t.peers)) {
		p := t.peers[name]
		if p.last.who == t.enter.who {
			continue
		}
		for n := p.last; n != nil; n = n.prev {
			if n.Kind == trace.Request && t.mine(n) && n.At.Before(t.enter.At) && !n.after(t.enter) {
				if n.Stamp().Compare(t.request.Stamp()) < 0 && t.open(n) {
					ahead = append(ahead, fmt.Sprintf("%s (%s before %s)", name, n.Stamp(), t.request.Stamp()))
					unknown = unknown && !t.enter.after(n)
				}
				break
			}
		}
	}
	if len(ahead) == 0 {
		return ""
	}
	text := " Peer " + string(t.enter.Peer) + " went ahead of older requests that were open: " + words.Some(ahead, most)
	if unknown {
		text += "; it did not know of them"
	}
	return text + "."
}

// open says that a request was neither granted nor given up nor forgotten when
// the entry happened.
func (t *tale) open(asked *node) bool {
	for n := t.peers[asked.Peer].last; n != asked; n = n.prev {
		switch {
		case n.Kind == trace.Start, n.Kind == trace.Crash, n.Kind == trace.Cancel && t.mine(n):
			if t.enter.after(n) || n.At.Before(t.enter.At) {
				return false
			}
		case n.Kind == trace.Enter && t.mine(n):
			if n.Token < t.enter.Token {
				return false
			}
		}
	}
	return true
}

func reason(n *node) string {
	if n.Reason == "" {
		return ""
	}
	return ": " + words.Quote(n.Reason)
}

// length writes a duration as people read it.
func length(d time.Duration) string {
	if d >= time.Second {
		return fmt.Sprintf("%.2f s", d.Seconds())
	}
	return age.Milliseconds(d)
}

// ordinal says at which place: first, second, or the 12th.
func ordinal(k int) string {
	words := [...]string{"first", "second", "third", "fourth", "fifth", "sixth", "seventh", "eighth", "ninth", "tenth"}
	if k <= len(words) {
		return words[k-1]
	}
	ending := "th"
	if k/10%10 != 1 {
		switch k % 10 {
		case 1:
			ending = "st"
		case 2:
			ending = "nd"
		case 3:
			ending = "rd"
		}
	}
	return fmt.Sprintf("as the %d%s", k, ending)
}

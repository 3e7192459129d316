package story

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/text/words"
	"github.com/conchlock/conch/internal/trace"
)

// holds finds the holds that stood between request and entry, and tells them
// (4): those with a smaller token that had not ended before the request, as far
// as that is ordered, else by the clocks. Of those that share the lock with this
// entry, some may not have been in its way.
func (t *tale) holds() {
	var sharers []*node
	lowest := algo.Token(0) // what is below was over before the request
	for i := t.k - 2; i >= 0 && t.entries[i].Token >= lowest; i-- {
		enter := t.entries[i]
		end := t.madeRoom(enter)
		over := end != nil && (t.request.after(end) || !end.after(t.request) && !end.At.After(t.request.At))
		if shares(enter, t.enter) || over && end.Kind == trace.Extend {
			if t.request.after(enter) {
				lowest = max(lowest, cmp.Or(enter.Lowest, enter.Token))
			}
			if last := t.ends[enter]; last == nil || !t.request.after(last) && last.At.After(t.request.At) {
				sharers = append(sharers, enter)
			}
			continue
		}
		if end == nil && i < t.k-2 || enter.who == t.enter.who && (end == nil || over) {
			continue // who entered next knew that it was over
		}
		if over {
			if t.request.after(enter) && enter.Share.Whole() {
				break // the ones before were over before this one began
			}
			continue
		}
		t.inTheWay(enter, end)
		if end != nil && end.Kind == trace.Extend {
			t.beside = append(t.beside, enter)
		}
	}
	t.stood = len(t.between) + len(sharers)
	t.room(sharers)
	t.overtakers()
	slices.SortFunc(t.between, byToken)
	slices.SortFunc(t.beside, byToken)
}

func byToken(a, b *node) int { return cmp.Compare(a.Token, b.Token) }

func (t *tale) inTheWay(enter, end *node) {
	t.between = append(t.between, enter)
	t.tell(enter)
	t.tell(end)
}

// shares says that two entries can take their parts of a lock at the same time, if there are
// enough.
func shares(a, b *node) bool {
	return !a.Share.Whole() && !b.Share.Whole() && a.Share.Of == b.Share.Of
}

// madeRoom returns the event since which a hold has not been in the way of this entry: its
// end, or that it has let others in beside it. It is nil if the record does not say.
func (t *tale) madeRoom(enter *node) *node {
	if keep := t.kept[enter]; keep != nil && shares(keep, t.enter) {
		return keep
	}
	return t.ends[enter]
}

// room finds out which holds that share the lock were in the way: if they had taken too many
// parts, those that left before the entry.
func (t *tale) room(sharers []*node) {
	taken := uint64(t.enter.Share.Take)
	for _, enter := range sharers {
		taken += uint64(enter.Share.Take)
	}
	full := taken > uint64(t.enter.Share.Of) // never of a lock that any number can share
	for _, enter := range sharers {
		switch end := t.ends[enter]; {
		case t.precedes(end):
			if full {
				t.inTheWay(enter, end)
			}
		case t.precedes(enter): // An admitted sharer may enter after those with higher tokens.
			t.beside = append(t.beside, enter)
		}
	}
}

// overtakers adds the sharers that were inside at the entry although their tokens are higher.
func (t *tale) overtakers() {
	for _, enter := range t.entries[t.k:] {
		if !shares(enter, t.enter) || enter.Lowest > t.enter.Token {
			return
		}
		if t.precedes(enter) && !t.precedes(t.ends[enter]) {
			t.beside = append(t.beside, enter)
		}
	}
}

// precedes reports whether an event came before the entry, by messages or else by the clocks.
func (t *tale) precedes(n *node) bool {
	return n != nil && !n.after(t.enter) && (t.enter.after(n) || n.At.Before(t.enter.At))
}

// roomThen says why nobody was in the way at the moment of the request.
func (t *tale) roomThen() string {
	if t.stood > len(t.between) {
		return "there was room when it asked"
	}
	return t.nobodyInside()
}

// company names those that were inside when it entered.
func (t *tale) company() string {
	var list []string
	for _, enter := range t.beside {
		list = append(list, fmt.Sprintf("%s (%s)", enter.Peer, mention(enter)))
	}
	return "beside " + words.Some(list, most)
}

// mention names the hold of an entry by its token, and says how much of the lock it took.
func mention(enter *node) string {
	return fmt.Sprintf("fencing token %d%s", enter.Token, portion(enter))
}

// portion adds how much of a lock somebody takes, if that is not all of it.
func portion(n *node) string {
	if n.Share.Whole() {
		return ""
	}
	return ", " + trace.Portion(n.Share)
}

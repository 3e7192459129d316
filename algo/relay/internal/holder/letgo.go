package holder

import (
	"cmp"
	"slices"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/algo/relay/internal/msg"
	"github.com/conchlock/conch/algo/relay/internal/site"
)

// letGoList has the sharers of all locks that this incarnation has let go. Its FAREWELL says that all
// its other sharers are out (rule 54). No entry is dropped for its age, since that sharer may live on
// at another peer for any time.
type letGoList struct {
	holds   []letGoHold // sorted by number
	dropped algo.Token  // the highest number that was dropped for lack of room
}

type letGoHold struct {
	number      algo.Token
	fingerprint msg.Fingerprint
}

// maxLetGo bounds the list, which has to fit into one message.
const maxLetGo = 1000

// add notes a sharer that the peer has let go.
func (l *letGoList) add(lock string, number algo.Token) {
	i, _ := slices.BinarySearchFunc(l.holds, number, func(h letGoHold, n algo.Token) int { return cmp.Compare(h.number, n) })
	l.holds = slices.Insert(l.holds, i, letGoHold{number, msg.FingerprintOf(lock, number)})

	// A full list drops its lowest number. Up to that number, the peer can no longer tell which sharers
	// it has let go, so FAREWELL will say nothing about any of them.
	if len(l.holds) > maxLetGo {
		l.dropped = max(l.dropped, l.holds[0].number)
		l.holds = slices.Delete(l.holds, 0, 1)
	}
}

// Farewell returns the message which says that all sharers of this incarnation are out, except those
// that it has let go, or may have (rule 54).
func (c *Common) Farewell() msg.Farewell {
	// The list is complete only above the numbers that it has dropped.
	m := msg.Farewell{Doubt: c.letGo.dropped, From: c.letGo.dropped + 1}
	for _, h := range c.letGo.holds {
		m.Doubt = max(m.Doubt, h.number)
		m.LetGo = append(m.LetGo, h.fingerprint)
	}

	// The receiver does a binary search.
	slices.Sort(m.LetGo)
	m.LetGo = slices.Compact(m.LetGo)
	return m
}

func (l *letGoList) append(e *site.Encoder) {
	e.Numbers(int64(l.dropped), int64(len(l.holds)))
	for _, h := range l.holds {
		e.Numbers(int64(h.number), int64(h.fingerprint))
	}
}

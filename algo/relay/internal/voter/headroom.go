package voter

import (
	"sort"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/conchlock/conch/algo"
)

// This file says how much room there is beyond memosMax. No promise depends on it, because a voter may
// refuse any memo (rule 27).
//
//	0 ......... memosMax ............. + headroom/2 ..................... + headroom
//	| any memo  | favored memos grow  | those outside the heaviest prefix grow |

const (
	headroom = 16 << 20
	// The heaviest prefix is known from weighFrom on, and is found again whenever weighEvery bytes
	// have come or gone. It has at most maxPrefix bytes.
	weighFrom  = memosMax / 4 * 3
	weighEvery = memosMax / 256
	maxPrefix  = 40
)

// headroomFor returns how much of the headroom the memo of a lock may use. Whoever has filled the store
// most likely has the heaviest prefix, and so leaves half of the headroom to the others.
func (m *memos) headroomFor(lock string, favored func(text string) bool) int {
	switch text := m.get(lock).Text; {
	case favored == nil || !favored(text):
		return 0
	case strings.HasPrefix(lock, m.heaviest):
		return headroom / 2
	}
	return headroom
}

// resize takes note that the list has grown or shrunk.
func (m *memos) resize(by int) {
	m.size, m.churn = m.size+by, m.churn+max(by, -by)
	if m.size < weighFrom {
		m.heaviest = ""
	} else if m.churn >= weighEvery || m.heaviest == "" {
		m.heaviest, m.churn = weigh(m.list), 0
	}
}

// weigh returns the prefix that takes the most room in a sorted list. It begins with the heaviest first
// character, and goes on for as long as it keeps more than half of that weight.
func weigh(list []algo.LockMemo) string {
	before := make([]int, len(list)+1) // the weight of the memos before each index
	for i := range list {
		before[i+1] = before[i] + memoSize + len(list[i].Lock) + len(list[i].Text)
	}
	span := func(prefix string) (from, to int) {
		from = sort.Search(len(list), func(i int) bool { return list[i].Lock >= prefix })
		return from, sort.Search(len(list), func(i int) bool { return i >= from && !strings.HasPrefix(list[i].Lock, prefix) })
	}
	start, most := 0, 0
	for i := 0; i < len(list); {
		_, width := utf8.DecodeRuneInString(list[i].Lock)
		_, to := span(list[i].Lock[:width])
		if weight := before[to] - before[i]; weight > most {
			start, most = i, weight
		}
		i = to
	}
	// A prefix with more than half of the weight is one of the name in the middle.
	name := list[sort.SearchInts(before, before[start]+most/2+1)-1].Lock
	prefix := ""
	for len(prefix) < len(name) {
		_, width := utf8.DecodeRuneInString(name[len(prefix):])
		longer := name[:len(prefix)+width]
		if from, to := span(longer); len(longer) > maxPrefix || before[to]-before[from] <= most/2 {
			break
		}
		prefix = longer
	}
	return wholeWords(prefix)
}

// wholeWords cuts a prefix after its last separator or, without one, before the digits at its end. So
// "bill-0" becomes "bill-", unless nothing would be left.
func wholeWords(prefix string) string {
	inWord := func(r rune) bool { return unicode.IsLetter(r) || unicode.IsDigit(r) }
	for _, drop := range []func(rune) bool{inWord, unicode.IsDigit} {
		if cut := strings.TrimRightFunc(prefix, drop); cut != "" {
			return cut
		}
	}
	return prefix
}

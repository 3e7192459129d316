package check

import (
	"bufio"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/lab/history"
	"github.com/conchlock/conch/internal/text/plain"
)

// section is what stands in the file that the peers share: a stay of a peer in
// the critical section as the resource saw it.
type section struct {
	stays  []stay
	broken []*history.Problem
	unread []int       // lines that say nothing, of those in broken
	rest   string      // the last line, if it has no line end
	restAt history.Pos // where it stands
}

type stay struct {
	peer  algo.PeerName
	token algo.Token
	enter history.Pos
	exit  history.Pos // zero: it is missing
	next  history.Pos // where the next enter stands, if exit is missing
}

// readSection reads lines "enter NAME TOKEN" and "exit NAME TOKEN", as programs and
// editors write them: white space does not matter, nor do blank lines.
func readSection(path string, in io.Reader) *section {
	s := new(section)
	pos := history.Pos{File: path}
	lines := bufio.NewReader(plain.Reader(in))
	for {
		text, err := lines.ReadString('\n')
		if text != "" {
			pos.Line++
			text = strings.TrimRight(text, "\r\n")
			if err != nil {
				s.rest, s.restAt = text, pos
			} else {
				s.line(pos, text)
			}
		}
		if err != nil {
			if err != io.EOF {
				s.broken = append(s.broken, &history.Problem{Pos: pos, Reason: err.Error()})
			}
			return s
		}
	}
}

func (s *section) line(pos history.Pos, text string) {
	problem := func(format string, args ...any) {
		s.broken = append(s.broken, &history.Problem{Pos: pos, Reason: fmt.Sprintf(format, args...)})
	}
	words := strings.Fields(text)
	if len(words) == 0 {
		return
	}
	peer, token, ok := stayIn(words)
	if !ok {
		s.unread = append(s.unread, pos.Line)
		problem("%.60q is neither \"enter NAME TOKEN\" nor \"exit NAME TOKEN\"", text)
		return
	}
	var last *stay
	if n := len(s.stays); n > 0 {
		last = &s.stays[n-1]
	}
	if words[0] == "enter" {
		if last != nil && last.exit.Line == 0 {
			last.next = pos
		}
		s.stays = append(s.stays, stay{peer: peer, token: token, enter: pos})
		return
	}
	// An exit ends the latest stay of that peer and token; if it is not the
	// last one, the stays overlap.
	for i := len(s.stays) - 1; i >= 0; i-- {
		if x := &s.stays[i]; x.peer == peer && x.token == token && x.exit.Line == 0 {
			x.exit = pos
			return
		}
	}
	problem("%s leaves with token %d, but has not entered with it", peer, token)
}

// stayIn reads the words of a line.
func stayIn(words []string) (peer algo.PeerName, token algo.Token, ok bool) {
	if len(words) != 3 || words[0] != "enter" && words[0] != "exit" {
		return "", 0, false
	}
	n, err := strconv.ParseUint(words[2], 10, 53)
	peer = algo.PeerName(words[1])
	return peer, algo.Token(n), err == nil && peer.Check() == nil
}

// mayHaveLeft says that the exit of a stay may be in a line that cannot be read.
func (s *section) mayHaveLeft(x *stay) bool {
	return x.exit.Line == 0 && slices.ContainsFunc(s.unread, func(line int) bool { return x.enter.Line < line && line < x.next.Line })
}

// section judges the shared file: stays follow each other, tokens grow, and it
// tells of the same entries as the traces.
func (c *checker) section(s *section) {
	killed := slices.ContainsFunc(c.peers, func(p peer) bool { return p.kills > 0 || p.running })
	if s.rest != "" && !killed { // else it may be half a line
		s.line(s.restAt, s.rest)
	}
	for _, p := range s.broken {
		c.doubt(shared, "", []history.Pos{p.Pos}, "%s", p.Reason)
	}
	for i := range s.stays {
		x := &s.stays[i]
		lock, known := c.find(x.peer, x.token)
		if known != nil && !known.share.Whole() {
			continue // others may be inside as well: the traces say whether there was room
		}
		if i > 0 && x.token <= s.stays[i-1].token {
			before := &s.stays[i-1]
			c.violation(shared, "", []history.Pos{before.enter, x.enter}, "%s enters with token %d after %s did with token %d: tokens must grow",
				x.peer, x.token, before.peer, before.token)
		}
		c.stay(x, lock, known, s.mayHaveLeft(x))
	}
	c.unwritten(s)
}

// stay judges one stay. Known is the entry of that lock which the traces have for it, or nil.
// Unread says that its exit may be there, and cannot be read.
func (c *checker) stay(x *stay, lock string, known *entry, unread bool) {
	if known == nil {
		c.doubt(shared, "", []history.Pos{x.enter}, "no trace knows that %s entered with token %d", x.peer, x.token)
	}
	switch {
	case x.next.Line == 0 && (x.exit.Line > 0 || known != nil && !known.clean):
		// It ended before the next one began, or was never to end.
	case x.next.Line == 0:
		c.doubt(shared, "", []history.Pos{x.enter}, "the exit of %s (token %d) is missing, and its trace does not say that it was killed", x.peer, x.token)
	case x.exit.Line == 0 && known != nil && known.gone: // killed inside
	case known != nil && known.lost:
		// Whoever was stopped while its lease ran out may write late; that is
		// what the resource checks tokens for.
	case unread: // that has been said
	case x.exit.Line == 0 && (known == nil || c.peers[known.who].everUnseen):
		c.doubt(shared, "", []history.Pos{x.enter, x.next}, "the exit of %s (token %d) is missing, and its trace does not say why", x.peer, x.token)
	default:
		lines := []history.Pos{x.enter, x.next}
		if x.exit.Line > 0 {
			lines = append(lines, x.exit)
		}
		c.violation(shared, lock, lines, "%s is inside (token %d), and another enters before it has left", x.peer, x.token)
	}
}

// find looks for an entry in the traces.
func (c *checker) find(peer algo.PeerName, token algo.Token) (lock string, known *entry) {
	for _, l := range c.sorted() {
		at, _ := l.search(token)
		for ; at < len(l.entries) && l.entries[at].token == token; at++ {
			if c.names[l.entries[at].who] == peer {
				return l.name, &l.entries[at]
			}
		}
	}
	return "", nil
}

// unwritten looks for entries of the traces that the file does not know. A
// lock of which it knows none is not the one that guards it; and a peer that
// was killed inside may not have come to writing.
func (c *checker) unwritten(s *section) {
	type key struct {
		peer  algo.PeerName
		token algo.Token
	}
	written := make(map[key]bool, len(s.stays))
	for _, x := range s.stays {
		written[key{x.peer, x.token}] = true
	}
	for _, l := range c.sorted() {
		var missing []entry
		for _, x := range l.entries {
			if !written[key{c.names[x.who], x.token}] && x.clean {
				missing = append(missing, x)
			}
		}
		if len(missing) == l.entered && len(c.locks) > 1 {
			continue
		}
		for _, x := range missing {
			c.doubt(shared, l.name, []history.Pos{x.pos}, "%s entered with token %d, and the shared file does not know it", c.names[x.who], x.token)
		}
	}
}

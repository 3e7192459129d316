package study

import (
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/conchlock/conch/cmd/conch/show"
	"github.com/conchlock/conch/internal/lab/cluster"
	"github.com/conchlock/conch/internal/lab/history"
	"github.com/conchlock/conch/internal/trace"
)

// lanes show a run as a line for each peer: when it waited, when it was inside, and when it
// was down.
type lanes struct {
	peers      []*lane
	begin, end time.Time // from the first request to the last event
}

type lane struct {
	name     string
	spans    []span
	entries  int
	messages int // that it has sent
	last     string
	asks     bool
	holds    []*history.Stay // several if they share the lock
}

// span is what a peer does from a moment on.
type span struct {
	from  time.Time
	state state
}

// state is what a lane shows. Where a column has several, the last of these wins.
type state int

const (
	idle state = iota
	waits
	down
	inside
)

var stateSigns = [...]string{idle: " ", waits: "\u00b7", down: "\u00d7", inside: "\u2588"}

// legendOfLanes explains them.
const legendOfLanes = "\u00b7 waits  \u2588 is inside  \u00d7 is down"

// newLanes reads them from the events of a run.
func newLanes(m *history.Merger) *lanes {
	l := &lanes{}
	for _, name := range m.Peers() {
		l.peers = append(l.peers, &lane{name: string(name)})
	}
	for e, c := range history.Holds(m.Events()) {
		if e.At.After(l.end) {
			l.end = e.At
		}
		p := l.peers[e.Who]
		if e.Kind == trace.Send {
			p.messages++
		}
		p.holds = slices.DeleteFunc(p.holds, func(s *history.Stay) bool { return slices.Contains(c.Left, s) })
		if c.Began != nil && e.Lock == cluster.Lock {
			p.holds = append(p.holds, c.Began)
		}
		next, text := idle, ""
		switch {
		case e.Kind == trace.Crash:
			next, text, p.asks = down, "killed", false
		case e.Kind == trace.Start:
			p.asks = false
		case e.Lock != cluster.Lock:
			continue
		case e.Kind == trace.Request:
			p.asks = true
			if l.begin.IsZero() || e.At.Before(l.begin) {
				l.begin = e.At
			}
		case e.Kind == trace.Enter:
			p.asks = false
			p.entries++
		case e.Kind == trace.Cancel:
			p.asks = false
		case c.Began == nil && len(c.Left) == 0:
			continue
		}
		if p.asks {
			next, text = waits, "waits"
		}
		if n := len(p.holds); n > 0 {
			next, text = inside, fmt.Sprintf("inside, with token %d", p.holds[n-1].Token)
			if share := p.holds[n-1].Share; !share.Whole() {
				text += " (" + trace.Portion(share) + ")"
			}
		}
		p.last = text
		p.spans = append(p.spans, span{e.At, next})
	}
	return l
}

// write writes them, as wide as that, and behind each what remark says of it.
func (l *lanes) write(out io.Writer, width int, remark func(*lane) string) {
	column := max(l.end.Sub(l.begin)/time.Duration(width), 1)
	for _, p := range l.peers {
		states := make([]state, width)
		for i, s := range p.spans {
			to := l.end
			if i+1 < len(p.spans) {
				to = p.spans[i+1].from
			}
			if to.Before(l.begin) {
				continue
			}
			first, last := int(max(s.from.Sub(l.begin), 0)/column), int(to.Sub(l.begin)/column)
			for c := min(first, width-1); c <= min(last, width-1); c++ {
				states[c] = max(states[c], s.state)
			}
		}
		var line strings.Builder
		for _, s := range states {
			line.WriteString(stateSigns[s])
		}
		fmt.Fprintf(out, "%-4s %s  %s\n", p.name, line.String(), remark(p))
	}
}

// paints are the colours of what stands out in lanes, as terminals know them.
var paints = []struct {
	what   *regexp.Regexp
	colour string
}{
	{regexp.MustCompile("\u2588+|Verdict: sound"), "32"}, // green
	{regexp.MustCompile("\u00d7+"), "31"},                // red
	{regexp.MustCompile("\u00b7+"), "2"},                 // dim
}

// paint gives a text colours, if they are wanted there.
func paint(out io.Writer, text string) string {
	if !show.Colours(out) {
		return text
	}
	for _, p := range paints {
		text = p.what.ReplaceAllString(text, "\x1b["+p.colour+"m$0\x1b[0m")
	}
	return text
}

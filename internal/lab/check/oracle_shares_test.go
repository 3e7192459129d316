package check

import (
	"slices"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/trace"
)

// shares says that a hold leaves room for a share, if there are parts for it.
func (h *stayed) shares(s algo.Share) bool {
	return !h.share.Whole() && !s.Whole() && h.share.Of == s.Of
}

// fits says that two holds may be inside together, if there are parts for both.
func (h *stayed) fits(other stayed) bool {
	return h.shares(other.share) && h.token >= other.lowest && other.token >= h.lowest
}

// about returns which of a peer's holds an event is about, or -1: the one with the token, or
// the first.
func (g *graph) about(inside []int, token algo.Token) int {
	for _, at := range inside {
		if g.holds[at].token == uint64(token) {
			return at
		}
	}
	return append(slices.Clone(inside), -1)[0]
}

// apart says that one of two holds was over when the other began, by messages or the clocks.
func (g *graph) apart(i, k int, clocks *offsets) bool {
	a, b := g.holds[i], g.holds[k]
	return g.ordered(a, b) || g.ordered(b, a) || clocks.after(a, b, g.nodes[b.enter].At) || clocks.after(b, a, g.nodes[a.enter].At)
}

// crowds looks at all sets of holds that take more parts than their lock has. It is broken if
// each two of one were inside together for sure, and unknown if they may have been.
func (g *graph) crowds(apart func(i, k int) bool) Verdict {
	worst := Verdict("")
	for first := range g.holds {
		if s := g.holds[first].share; s.Whole() || s.Of == algo.Many {
			continue
		}
		if v := g.crowd([]int{first}, apart); v == False {
			return False
		} else if v != "" {
			worst = v
		}
	}
	return worst
}

// crowd judges the sets that these holds and some of the later ones are.
func (g *graph) crowd(set []int, apart func(i, k int) bool) Verdict {
	taken, sure := uint64(0), true
	for n, i := range set {
		taken += uint64(g.holds[i].share.Take)
		for _, k := range set[:n] {
			sure = sure && (g.together(g.holds[i], g.holds[k]) || g.together(g.holds[k], g.holds[i]))
		}
	}
	if taken > uint64(g.holds[set[0]].share.Of) {
		if sure {
			return False
		}
		return Unknown
	}
	worst := Verdict("")
	for next := set[len(set)-1] + 1; next < len(g.holds); next++ {
		h := &g.holds[next]
		if h.lock != g.holds[set[0]].lock || !h.shares(g.holds[set[0]].share) ||
			slices.ContainsFunc(set, func(i int) bool { return apart(i, next) }) {
			continue
		}
		if v := g.crowd(append(slices.Clip(set), next), apart); v == False {
			return False
		} else if v != "" {
			worst = v
		}
	}
	return worst
}

// excludes says that two holds, as they entered, had no room beside each other.
func (g *graph) excludes(a, b stayed) bool {
	x, y := g.nodes[a.entry].Share, g.nodes[b.entry].Share
	return x.Whole() || y.Whole() || x.Of != y.Of || x.Take > x.Of-y.Take
}

// precedes says that messages show that y needs a higher token than x.
func (g *graph) precedes(x, y stayed) bool {
	return g.before[x.entry][y.entry] && (g.excludes(x, y) || g.before[x.entry][g.request(y, false)])
}

// followsByClocks says that one of two holds is a sharer, and that by the clocks y needs a higher token.
func (g *graph) followsByClocks(x, y stayed, clocks *offsets) bool {
	e := &g.nodes[y.entry]
	if !g.excludes(x, y) {
		e = &g.nodes[g.request(y, true)]
	}
	x.over = g.nodes[x.entry].At
	return (!g.nodes[x.entry].Share.Whole() || !g.nodes[y.entry].Share.Whole()) && clocks.after(x, y, e.At.Add(-e.Waited-1))
}

// request returns the request that has let a hold in, or else its peer's first event. A caller that
// has joined another one's request records its own in the step of that one's entry.
func (g *graph) request(h stayed, own bool) int {
	for i := h.entry; i >= 0; i = g.nodes[i].prev {
		e := &g.nodes[i]
		joined := e.prev >= 0 && g.nodes[e.prev].Clock == e.Clock
		if e.Kind == trace.Request && e.Lock == h.lock && (own || !joined) {
			return i
		}
	}
	return g.peers[h.who][0]
}

package report

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"time"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/lab/report/drawing"
	"github.com/conchlock/conch/internal/text/age"
	"github.com/conchlock/conch/internal/text/words"
)

// timeline is the picture in the summary: a lane for each peer, with the times in which it
// waited, was inside, and was down. Time runs to the right and is to scale, but long times in
// which nobody was inside are drawn short.
type timeline struct {
	peers      []algo.PeerName
	spans      []span // those that are painted later come later
	from, to   time.Time
	breaks     []span        // what is drawn short
	rest       time.Duration // how much is drawn to scale
	scale      float64       // points for a nanosecond of that
	first, end int           // the entries that are shown, by their places in the list
}

// span is a time in which a peer did one thing.
type span struct {
	peer     algo.PeerName
	from, to time.Time
	what     drawing.Ink // Waiting, Holding or Broken
}

func (s span) took() time.Duration { return s.to.Sub(s.from) }

// The sizes of a timeline, in points.
const (
	laneWidth    = 481.0 // as wide as the text
	laneRemark   = 62.0  // at the right
	lanePitchMax = 19.0
	lanePitchMin = 10.0
	laneText     = 8.5
	laneBreak    = 54.0 // as wide a time that is drawn short is
	laneBreaks   = 5    // how many of them there are at most
	laneAxis     = 22.0
	laneLegend   = 18.0
)

// timelineEntries is how many entries a timeline shows, so that they can be told apart.
const timelineEntries = 60

// newTimeline chooses what is shown: all of a short run, and of a long one the beginning, or
// what is around the first hold that ended without an exit.
func (r *run) newTimeline() *timeline {
	l := r.lock
	t := &timeline{end: min(len(l.entries), timelineEntries)}
	for _, b := range r.verdict.Broken {
		if i := slices.IndexFunc(l.entries, func(e *entry) bool { return e.token == b.Token }); b.Lock == l.name && i >= 0 {
			if i >= timelineEntries*3/4 {
				t.first = max(0, min(i-timelineEntries/2, len(l.entries)-timelineEntries))
				t.end = min(len(l.entries), t.first+timelineEntries)
			}
			break
		}
	}
	shown := l.entries[t.first:t.end]
	t.from, t.to = shown[0].askedAt, shown[0].at
	for _, e := range shown {
		if e.askedAt.Before(t.from) && (t.first == 0 || e.askedAt.After(l.entries[t.first-1].at)) {
			t.from = e.askedAt
		}
		if e.endedAt.After(t.to) {
			t.to = e.endedAt
		}
	}
	for _, e := range l.entries {
		t.add(span{e.peer, e.askedAt, e.at, drawing.Waiting})
	}
	for _, w := range l.unmet {
		t.add(w)
	}
	for _, e := range l.entries {
		end := e.endedAt
		for _, d := range r.downs {
			if d.peer == e.peer && !d.from.Before(e.at) && d.from.Before(end) {
				end = d.from
			}
		}
		t.add(span{e.peer, e.at, end, drawing.Holding})
	}
	for _, d := range r.downs {
		t.add(d)
	}
	t.shorten()
	return t
}

// add adds what of a span is within the time that is shown.
func (t *timeline) add(s span) {
	if s.to.IsZero() || s.to.After(t.to) {
		s.to = t.to
	}
	if s.from.Before(t.from) {
		s.from = t.from
	}
	if s.to.After(s.from) || s.to.Equal(s.from) && s.what == drawing.Holding {
		t.spans = append(t.spans, s)
	}
}

// shorten finds the times in which nobody was inside, and which would leave little room for
// the others.
func (t *timeline) shorten() {
	var holds, quiet []span
	var busy time.Duration
	for _, s := range t.spans {
		if s.what == drawing.Holding {
			holds = append(holds, s)
		}
	}
	slices.SortFunc(holds, func(a, b span) int { return a.from.Compare(b.from) })
	last := t.from
	for _, h := range append(holds, span{from: t.to, to: t.to}) {
		busy += h.took()
		if h.from.After(last) {
			quiet = append(quiet, span{from: last, to: h.from})
		}
		if h.to.After(last) {
			last = h.to
		}
	}
	slices.SortStableFunc(quiet, func(a, b span) int { return cmp.Compare(b.took(), a.took()) })
	rest := t.to.Sub(t.from)
	for _, q := range quiet[:min(len(quiet), laneBreaks)] {
		if len(holds) == 0 || q.took() < rest/6 || q.took() < 2*busy {
			break
		}
		rest -= q.took()
		t.breaks = append(t.breaks, q)
	}
	slices.SortFunc(t.breaks, func(a, b span) int { return a.from.Compare(b.from) })
	t.rest = rest
}

// x returns where a moment is, from the left end of the lanes.
func (t *timeline) x(at time.Time) float64 {
	x := float64(at.Sub(t.from)) * t.scale
	for _, b := range t.breaks {
		if !at.After(b.from) {
			break
		}
		part := min(at.Sub(b.from), b.took())
		x += laneBreak*float64(part)/float64(b.took()) - float64(part)*t.scale
	}
	return x
}

// draw draws the lanes of some peers, at most as high as that.
func (t *timeline) draw(r *run, high float64) *drawing.Drawing {
	high -= laneAxis + laneLegend + 2
	t.peers = r.foremost(int(high / lanePitchMin))
	pitch := min(lanePitchMax, max(lanePitchMin, high/float64(len(t.peers))))
	longest := 0.0
	for _, name := range t.peers {
		longest = max(longest, drawing.TextWidth(shortName(name), laneText))
	}
	left := longest + 8
	t.scale = (laneWidth - laneRemark - left - float64(len(t.breaks))*laneBreak) / float64(max(t.rest, 1))
	bottom := float64(len(t.peers))*pitch + 2
	d := &drawing.Drawing{
		Title: "Who was inside, and when", Description: t.describe(r),
		Width: laneWidth, Height: bottom + laneAxis + laneLegend,
	}
	thick := pitch * 0.56
	for i, name := range t.peers {
		y := (float64(i) + 0.5) * pitch
		d.Add(drawing.Text{X: 0, Y: y + laneText/3, Size: laneText, Ink: drawing.Ink1, Bold: true, Text: shortName(name)},
			drawing.Line{Points: []drawing.Point{{X: left, Y: y}, {X: left + t.x(t.to), Y: y}}, Width: 0.6, Ink: drawing.Grid},
			drawing.Text{X: laneWidth, Y: y + laneText/3, Size: laneText, Anchor: drawing.End, Ink: drawing.Ink2, Text: words.Count(r.entriesOf(name), "entry")})
		for _, s := range t.spans {
			if s.peer == name {
				t.bar(d, s, left, y, thick)
			}
		}
	}
	t.axis(d, left, bottom)
	t.legend(d, left, bottom+laneAxis+laneLegend-6)
	return d
}

// bar draws a span.
func (t *timeline) bar(d *drawing.Drawing, s span, left, y, thick float64) {
	from, to := left+t.x(s.from), left+t.x(s.to)
	took := age.Milliseconds(s.took())
	switch s.what {
	case drawing.Waiting:
		d.Add(drawing.Box{X: from, Y: y - thick/4, Width: to - from, Height: thick / 2, Fill: drawing.Waiting, Hatched: true, Tip: fmt.Sprintf("%s waits for %s", s.peer, took)})
	case drawing.Holding:
		d.Add(drawing.Box{X: from, Y: y - thick/2, Width: max(to-from, 0.8), Height: thick, Fill: drawing.Holding, Tip: fmt.Sprintf("%s is inside for %s", s.peer, took)})
	default:
		downSign(d, from, to, y, thick, fmt.Sprintf("%s is down for %s", s.peer, took))
	}
}

// downSign is a cross where a peer was killed, and a line until it is back.
func downSign(d *drawing.Drawing, from, to, y, thick float64, tip string) {
	half := thick / 3
	x := from + half + 0.5
	d.Add(drawing.Box{X: from, Y: y - thick/2, Width: to - from, Height: thick, Fill: drawing.Paper},
		drawing.Line{Points: []drawing.Point{{X: x, Y: y}, {X: max(to, x), Y: y}}, Width: 1.6, Ink: drawing.Broken, Dash: drawing.Dotted, Tip: tip},
		drawing.Line{Points: []drawing.Point{{X: x - half, Y: y - half}, {X: x + half, Y: y + half}}, Width: 1.6, Ink: drawing.Broken},
		drawing.Line{Points: []drawing.Point{{X: x - half, Y: y + half}, {X: x + half, Y: y - half}}, Width: 1.6, Ink: drawing.Broken})
}

// axis draws the times below the lanes, and where a time is drawn short.
func (t *timeline) axis(d *drawing.Drawing, left, y float64) {
	label := func(x float64, text string, ink drawing.Ink) {
		d.Add(drawing.Text{X: x, Y: y + 13, Size: 7.5, Anchor: drawing.Middle, Ink: ink, Text: text})
	}
	var taken [][2]float64
	for _, b := range t.breaks {
		from, to := left+t.x(b.from), left+t.x(b.to)
		for _, x := range []float64{from, to} {
			d.Add(drawing.Line{Points: []drawing.Point{{X: x, Y: 0}, {X: x, Y: y + 4}}, Width: 0.8, Ink: drawing.Ink2, Dash: drawing.Dotted})
		}
		label((from+to)/2, roughly(b.took())+" long", drawing.Ink1)
		taken = append(taken, [2]float64{from, to})
	}
	step := niceStep(time.Duration(70 / t.scale))
	for at := time.Duration(0); at <= t.to.Sub(t.from); at += step {
		x, text := left+t.x(t.from.Add(at)), tick(at, step)
		half := drawing.TextWidth(text, 7.5)/2 + 3
		if i := slices.IndexFunc(taken, func(s [2]float64) bool { return x+half > s[0] && x-half < s[1] }); i >= 0 {
			if over := t.breaks[i].to.Sub(t.from); over > at {
				at = over / step * step // there may be very many ticks within
			}
			continue
		}
		d.Add(drawing.Line{Points: []drawing.Point{{X: x, Y: y}, {X: x, Y: y + 4}}, Width: 0.8, Ink: drawing.Grid})
		label(x, text, drawing.Ink2)
	}
}

// niceStep is 1, 2 or 5 times a power of ten, and at least as long as that.
func niceStep(least time.Duration) time.Duration {
	for unit := time.Duration(1000); unit < math.MaxInt64/10; unit *= 10 {
		for _, n := range []time.Duration{1, 2, 5} {
			if n*unit >= least {
				return n * unit
			}
		}
	}
	return math.MaxInt64 / 2
}

// tick writes a time on the axis.
func tick(at, step time.Duration) string {
	unit, name := time.Millisecond, " ms"
	if step >= time.Second/2 {
		unit, name = time.Second, " s"
	}
	return strconv.FormatFloat(float64(at)/float64(unit), 'f', -1, 64) + name
}

// roughly writes a duration with few digits.
func roughly(d time.Duration) string {
	switch {
	case d >= 100*time.Second:
		return d.Round(time.Second).String()
	case d >= 999500*time.Microsecond:
		return strconv.FormatFloat(d.Seconds(), 'f', 1, 64) + " s"
	case d >= 10*time.Millisecond:
		return strconv.FormatFloat(d.Seconds()*1000, 'f', 0, 64) + " ms"
	}
	return strconv.FormatFloat(d.Seconds()*1000, 'f', 1, 64) + " ms"
}

// legend explains the signs that are used.
func (t *timeline) legend(d *drawing.Drawing, x, y float64) {
	add := func(text string, sign func(x, y float64)) {
		sign(x, y-3)
		d.Add(drawing.Text{X: x + 22, Y: y, Size: 8, Ink: drawing.Ink2, Text: text})
		x += 22 + drawing.TextWidth(text, 8) + 12
	}
	add("waits", func(x, y float64) {
		d.Add(drawing.Box{X: x, Y: y - 2.5, Width: 17, Height: 5, Fill: drawing.Waiting, Hatched: true})
	})
	add("is inside", func(x, y float64) {
		d.Add(drawing.Box{X: x, Y: y - 4, Width: 17, Height: 8, Fill: drawing.Holding})
	})
	if slices.ContainsFunc(t.spans, func(s span) bool { return s.what == drawing.Broken }) {
		add("is down", func(x, y float64) { downSign(d, x, x+17, y, 9, "") })
	}
	if len(t.breaks) > 0 {
		add("nobody is inside (not to scale)", func(x, y float64) {
			for _, x := range []float64{x + 3, x + 14} {
				d.Add(drawing.Line{Points: []drawing.Point{{X: x, Y: y - 5}, {X: x, Y: y + 5}}, Width: 0.8, Ink: drawing.Ink2, Dash: drawing.Dotted})
			}
		})
	}
}

// describe says the same to readers who cannot see the picture.
func (t *timeline) describe(r *run) string {
	text := "A lane for each peer shows when it waited, when it was inside, and when it was down."
	const most = 20
	for i, e := range r.lock.entries[t.first:t.end] {
		if i == most {
			return text + fmt.Sprintf(" And %d more.", t.end-t.first-most)
		}
		text += fmt.Sprintf(" %s enters at %s.", e.peer, age.Milliseconds(e.at.Sub(t.from)))
	}
	return text
}

// foremost returns so many peers, sorted by name: first those that were killed or waited
// longest, then the others.
func (r *run) foremost(most int) []algo.PeerName {
	if len(r.peers) <= most {
		return r.peers
	}
	list := slices.Clone(r.peers)
	weight := map[algo.PeerName]time.Duration{}
	for _, d := range r.downs {
		weight[d.peer] = math.MaxInt64
	}
	for _, e := range r.lock.entries {
		weight[e.peer] = max(weight[e.peer], e.waited())
	}
	slices.SortStableFunc(list, func(a, b algo.PeerName) int { return cmp.Compare(weight[b], weight[a]) })
	return slices.Sorted(slices.Values(list[:max(most, 1)]))
}

// entriesOf is how often a peer entered.
func (r *run) entriesOf(name algo.PeerName) int {
	n := 0
	for _, e := range r.lock.entries {
		if e.peer == name {
			n++
		}
	}
	return n
}

// shortName is a peer's name, cut if there is no room for it.
func shortName(name algo.PeerName) string { return words.Fit(string(name), 18) }

package spacetime

import (
	"fmt"
	"slices"
	"strings"

	"github.com/conchlock/conch/internal/lab/report/drawing"
	"github.com/conchlock/conch/internal/text/words"
	"github.com/conchlock/conch/internal/trace"
)

// legend says what the signs mean that are used.
type legend struct {
	items  []legendItem
	lines  []string
	height float64
}

// legendItem is a sign and what it means.
type legendItem struct {
	text string
	sign func(p *page, x, y float64) // at the middle of its left
	x    float64                     // at margin, it begins a row
}

const (
	legendSize = 8.5
	legendLine = 15.0
	signWidth  = 26.0
)

func (s *sheet) legend() legend {
	l := legend{}
	add := func(text string, sign func(p *page, x, y float64)) {
		l.items = append(l.items, legendItem{text: text, sign: sign})
	}
	add("waits for the lock", func(p *page, x, y float64) {
		p.d.Add(drawing.Box{X: x, Y: y - 2.5, Width: 20, Height: 5, Fill: drawing.Waiting, Outline: drawing.Waiting, Hatched: true})
	})
	add("holds it, with this fencing token", func(p *page, x, y float64) {
		p.d.Add(drawing.Box{X: x, Y: y - 4.5, Width: 20, Height: 9, Round: 1.5, Fill: drawing.Holding})
	})
	if slices.ContainsFunc(s.bars, func(b *bar) bool { return !b.share.Whole() }) {
		add("shares it", func(p *page, x, y float64) {
			p.d.Add(drawing.Box{X: x, Y: y - 4.5, Width: 20, Height: 4.25, Round: 1.5, Fill: drawing.Holding})
		})
	}
	message := "message, sent @ this Lamport time"
	if s.path != nil {
		message = "message that led to the entry, sent @ this Lamport time"
	}
	add(message, func(p *page, x, y float64) { p.arrowSign(x, y, drawing.Message, drawing.Solid, false) })
	if slices.ContainsFunc(s.arrows, s.beside) {
		text := "upkeep: no entry needs it"
		if s.path != nil {
			text = "another message"
		}
		add(text, func(p *page, x, y float64) { p.arrowSign(x, y, drawing.Ink2, drawing.Solid, false) })
	}
	if slices.ContainsFunc(s.arrows, func(a *arrow) bool { return a.fate == dropped }) {
		add("dropped", func(p *page, x, y float64) { p.arrowSign(x, y, drawing.Broken, drawing.Dashed, true) })
	}
	if slices.ContainsFunc(s.arrows, func(a *arrow) bool { return a.fate == onItsWay }) {
		add("not received in the record", func(p *page, x, y float64) { p.arrowSign(x, y, drawing.Ink2, drawing.Dashed, true) })
	}
	if slices.ContainsFunc(s.arrows, func(a *arrow) bool { return a.fate == received && !a.whole() }) {
		add("from or to a time that is not shown", func(p *page, x, y float64) { p.arrowSign(x, y, drawing.Ink2, drawing.Dotted, false) })
	}
	crashes := s.marks(0, len(s.rows), func(m mark) bool { return m.kind == trace.Crash })
	if len(crashes) > 0 || slices.ContainsFunc(s.bars, func(b *bar) bool { return b.broken }) {
		add("killed, or lost the lock", func(p *page, x, y float64) { p.cross(x+10, y, 3.5, drawing.Broken) })
	}
	if slices.ContainsFunc(s.bars, func(b *bar) bool { return b.kind == down }) {
		add("is not running", func(p *page, x, y float64) {
			p.d.Add(drawing.Line{Points: []drawing.Point{{X: x, Y: y}, {X: x + 20, Y: y}}, Width: 1, Ink: drawing.Grid, Dash: drawing.Dotted})
		})
	}
	l.lines = append(l.lines, "Time runs downwards, step by step and not to scale; at the left, milliseconds since "+s.origin+", by the peers' own clocks.")
	switch {
	case s.more > 0:
		l.lines = append(l.lines, fmt.Sprintf("These are the first %s; %d more follow.", words.Count(len(s.arrows), "message"), s.more))
	case s.Cut():
		l.lines = append(l.lines, "These are the first entries; more follow.")
	}
	l.place(s)
	return l
}

// place breaks the items and sentences into lines.
func (l *legend) place(s *sheet) {
	rows, x := 1, margin
	for i, item := range l.items {
		w := signWidth + drawing.TextWidth(item.text, legendSize) + 14
		if x > margin && x+w > s.width-margin {
			rows++
			x = margin
		}
		l.items[i].x = x
		x += w
	}
	var lines []string
	for _, line := range l.lines {
		line = words.Wrap(line, int((s.width-2*margin)/drawing.TextWidth("x", legendSize)))
		lines = append(lines, strings.Split(line, "\n")...)
	}
	l.lines = lines
	l.height = float64(rows+len(l.lines))*legendLine + 6
}

// draw draws the legend below y.
func (l *legend) draw(p *page, y float64) {
	p.d.Add(drawing.Line{Points: []drawing.Point{{X: margin, Y: y}, {X: p.width - margin, Y: y}}, Width: 0.5, Ink: drawing.Grid})
	y += 6 + legendLine/2
	for i, item := range l.items {
		x := item.x
		if i > 0 && x == margin {
			y += legendLine
		}
		item.sign(p, x, y)
		p.d.Add(drawing.Text{X: x + signWidth, Y: y + 3, Size: legendSize, Ink: drawing.Ink1, Text: fit(item.text, p.width-margin-x-signWidth, legendSize)})
	}
	for _, line := range l.lines {
		y += legendLine
		p.d.Add(drawing.Text{X: margin, Y: y + 3, Size: legendSize, Ink: drawing.Ink2, Text: line})
	}
}

// fitName shortens a name to a width, in its middle: names of peers often differ
// in their ends.
func fitName(name string, width, size float64) string {
	most := int(width/drawing.TextWidth("x", size) + 1e-6)
	if len(name) <= most {
		return name
	}
	tail := min(max((most-1)*2/3, 1), max(most-1, 0))
	return name[:max(most-1-tail, 0)] + "…" + name[len(name)-tail:]
}

// fit shortens a text to a width.
func fit(text string, width, size float64) string {
	if drawing.TextWidth(text, size) <= width {
		return text
	}
	return words.Fit(text, int(width/drawing.TextWidth("x", size)))
}

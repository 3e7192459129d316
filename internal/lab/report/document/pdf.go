package document

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
)

// passes is how often the layout is repeated at most. Page numbers that are
// named change the lines in which they stand, and so, rarely, page numbers.
const passes = 12

// PDF writes the document for paper, A4. A link to an ID that nothing has, and
// an ID that two things have, is an error.
func (d *Document) PDF(w io.Writer) error {
	linked, err := d.check()
	if err != nil {
		return err
	}
	s, err := d.set(linked)
	if err != nil {
		return err
	}
	if err := s.paint(w); err != nil {
		return err
	}
	if letters := slices.Sorted(maps.Keys(s.fonts.lacking)); len(letters) > 0 && d.Lacking != nil {
		d.Lacking(letters)
	}
	return nil
}

// setter sets a document: it knows the fonts, and what the last pass found out.
type setter struct {
	*Document
	fonts  *fonts
	pages  []page
	places map[string]place
	linked map[string]bool // the IDs that are named
	digits map[string]int  // the longest number that each ID's page has had
}

// set lays the document out, until the page numbers in it are right.
func (d *Document) set(linked map[string]bool) (*setter, error) {
	f, err := newFonts()
	if err != nil {
		return nil, err
	}
	s := &setter{Document: d, fonts: f, linked: linked, digits: map[string]int{}}
	for range passes {
		last := s.places
		if s.pass(); s.settled(last) {
			return s, nil
		}
	}
	return nil, fmt.Errorf("document: the page numbers do not settle")
}

// pass lays out the document once.
func (s *setter) pass() {
	f := &flow{places: map[string]place{}}
	f.turn() // there is a page, even if nothing is on it
	f.all(s.title())
	c := &composer{setter: s, wide: bodyWidth, gap: 16}
	c.blocks(s.Blocks, 0)
	f.all(c.strips)
	s.pages, s.places = f.pages, f.places
	for name, p := range s.places {
		s.digits[name] = max(s.digits[name], len(fmt.Sprint(p.page)))
	}
}

// settled says that everything is on the page where the last pass had it, which
// is what this pass has written.
func (s *setter) settled(last map[string]place) bool {
	return maps.EqualFunc(last, s.places, func(a, b place) bool { return a.page == b.page })
}

// reference is what is added to a span that names a page. It never becomes shorter
// from one pass to the next, so that passes come to an end.
func (s *setter) reference(link string) string {
	id, ok := strings.CutPrefix(link, "#")
	if !ok {
		return ""
	}
	return fmt.Sprintf(" (p.\u00a0%0*d)", s.digits[id], s.places[id].page)
}

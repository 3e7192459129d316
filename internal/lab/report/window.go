package report

import (
	"cmp"
	"iter"
	"slices"

	"github.com/conchlock/conch/internal/lab/history"
	"github.com/conchlock/conch/internal/lab/report/spacetime"
	"github.com/conchlock/conch/internal/lab/report/story"
)

// window is a part of a run, by numbers of events: a run may be too long to be
// kept in mind, and what led to an entry is close to it.
type window struct{ from, to int }

// windowMax bounds how many events are kept in mind at a time.
const windowMax = 100_000

// around is the window in which everything is that led to some entries of a
// lock: from the oldest request or hold that mattered, or the hold before that, to
// the end of the last hold.
func around(l *scannedLock, entries ...*entry) window {
	w := window{from: entries[0].entered, to: entries[0].entered}
	include := func(e *entry) {
		for _, at := range []int{e.asked, e.entered, e.ended, e.oldest} {
			if at > 0 {
				w.from, w.to = min(w.from, at), max(w.to, at)
			}
		}
	}
	for _, e := range entries {
		include(e)
		if e.asked == 0 {
			continue
		}
		holds := l.between(e)
		for _, x := range holds {
			include(x)
		}
		if last := e.number - 2 - len(holds); last >= 0 { // that it was over matters, too
			include(l.entries[last])
		}
	}
	return w
}

// events gives the events in the window that can matter to a lock, and before them the last
// ones of each peer: a peer that has heard little from others has a Lamport clock that is
// behind theirs, so what led to an entry can come before the request.
func (w window) events(m *history.Merger, lock string) iter.Seq[*history.Merged] {
	return func(yield func(*history.Merged) bool) {
		seq, before := 0, make(map[int]*tail)
		for e := range m.Events() {
			seq++
			if e.Lock != "" && e.Lock != lock {
				continue
			}
			if seq < w.from {
				if before[e.Who] == nil {
					before[e.Who] = new(tail)
				}
				before[e.Who].add(seq, e)
				continue
			}
			if seq > w.to || !giveAll(before, yield) || !yield(e) {
				return
			}
			clear(before)
		}
	}
}

// tail is the last events of a peer.
type tail struct {
	events [256]*numbered
	next   int
}

// add copies an event, into the room of the oldest once the tail is full.
func (t *tail) add(seq int, e *history.Merged) {
	if t.events[t.next] == nil {
		t.events[t.next] = new(numbered)
	}
	n := t.events[t.next]
	n.line = history.Line{Event: e.Clone(), Pos: e.Pos, Gap: e.Gap}
	n.Merged = history.Merged{Line: &n.line, Who: e.Who, Index: e.Index, Past: e.Past.Clone(), Again: e.Again}
	n.seq = seq
	t.next = (t.next + 1) % len(t.events)
}

// numbered is an event that is kept, and its number.
type numbered struct {
	history.Merged
	line history.Line
	seq  int
}

func giveAll(before map[int]*tail, yield func(*history.Merged) bool) bool {
	var list []*numbered
	for _, t := range before {
		for _, n := range t.events {
			if n != nil {
				list = append(list, n)
			}
		}
	}
	slices.SortFunc(list, func(a, b *numbered) int { return cmp.Compare(a.seq, b.seq) })
	for _, n := range list {
		if !yield(&n.Merged) {
			return false
		}
	}
	return true
}

// told is an entry as people read it.
type told struct {
	*entry
	story *story.Story
	path  *story.Path
}

// tell tells one or more entries of the lock that is shown. Those that cannot be told are
// left out: the record lacks what they came from, there is too much of it, or r.err says why.
func (r *run) tell(entries ...*entry) []told {
	if w := around(r.lock, entries...); w.to-w.from <= windowMax {
		list, err := r.collect(w, entries...)
		r.err = cmp.Or(r.err, err)
		return list
	}
	if half := len(entries) / 2; half > 0 {
		return append(r.tell(entries[:half]...), r.tell(entries[half:]...)...)
	}
	return nil
}

// collect tells entries from a window.
func (r *run) collect(w window, entries ...*entry) ([]told, error) {
	m, err := r.merger()
	if err != nil {
		return nil, err
	}
	all := story.CollectAll(w.events(m, r.lock.name), r.lock.name)
	if len(all) == 0 {
		return nil, nil
	}
	var list []told
	for _, e := range entries {
		k := all[0].Find(e.token)
		if k == 0 {
			continue
		}
		s, err := all[0].TellAs(k, e.number)
		if err != nil {
			return nil, err
		}
		path, err := all[0].Path(k)
		if err != nil {
			return nil, err
		}
		path.Entry = e.number
		list = append(list, told{e, s, path})
	}
	return list, nil
}

// picture is the size of a picture of so many peers, in points. One that is
// wider than the page is made smaller to fit, so it must not be much wider, or
// nobody can read in print what is written in it; many peers stand close together.
func picture(peers int) (width, height float64) {
	width = min(max(490, 75*float64(peers)), 700)
	return width, 1.4 * width
}

// draw draws a part of the run.
func (r *run) draw(o spacetime.Options) (*spacetime.Timeline, error) {
	m, err := r.merger()
	if err != nil {
		return nil, err
	}
	if o.Begin.IsZero() {
		o.Begin = r.begin
	}
	return spacetime.Collect(m, o)
}

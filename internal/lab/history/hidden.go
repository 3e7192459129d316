package history

import (
	"io"
	"iter"
	"maps"
	"slices"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/trace"
)

// Events is AllEvents for readers that describe a run. It leaves out the lines of locks, and turns the
// events of hidden holds into notes. A hidden hold that is admitted, or that begins a reservation, is
// an ordinary entry.
func (m *Merger) Events() iter.Seq[*Merged] {
	return func(yield func(*Merged) bool) {
		for _, s := range m.streams {
			s.Source = &sieve{Source: s.Source, requests: map[string]*attempt{}, holds: map[holdID]*attempt{}}
		}
		for e := range m.AllEvents() {
			if !e.OfLine() && !yield(e) {
				return
			}
		}
	}
}

// maxAhead bounds the events that a sieve keeps. What is still undecided then is shown.
const maxAhead = 1 << 13

// sieve reads ahead in one peer's trace until it knows what has become of a hidden request or hold.
type sieve struct {
	Source
	ahead    []sifted
	err      error               // follows the events in ahead
	requests map[string]*attempt // by lock; open and hidden
	holds    map[holdID]*attempt
}

// attempt is a request and its hold, of which one or both are hidden.
type attempt struct{ decided, shown bool }

func (a *attempt) decide(shown bool) {
	if a != nil && !a.decided {
		a.decided, a.shown = true, shown
	}
}

type sifted struct {
	Line
	of      *attempt // nil unless the event may become a note
	cancels bool     // The event is the entry that ends a request which is shown.
}

// Next implements Source.
func (s *sieve) Next(l *Line) error {
	for s.err == nil && len(s.ahead) < maxAhead && (len(s.ahead) == 0 || s.ahead[0].of != nil && !s.ahead[0].of.decided) {
		if s.err = s.Source.Next(l); s.err != nil {
			break
		}
		of, cancels := s.follow(l)
		if of == nil && len(s.ahead) == 0 {
			return nil
		}
		s.ahead = append(s.ahead, sifted{Line{Event: l.Clone(), Pos: l.Pos, Gap: l.Gap}, of, cancels})
	}
	if len(s.ahead) == 0 {
		return s.err
	}
	first := s.ahead[0]
	*l, s.ahead = first.Line, s.ahead[1:]
	if first.of.decide(s.err == nil); first.of != nil && !first.of.shown {
		l.Kind, l.Reason = trace.Note, trace.Phrase(&l.Event)+", only for its reservation"
		if first.cancels {
			l.Kind, l.Reason = trace.Cancel, "the lock is reserved"
		}
		l.Token, l.Lowest, l.Lease, l.Waited, l.Share = 0, 0, 0, 0, algo.Share{}
	}
	return nil
}

// follow takes note of an event, and returns the fields of sifted.
func (s *sieve) follow(l *Line) (a *attempt, cancels bool) {
	id := holdID{l.Lock, l.Token}
	switch {
	case l.OfLine(), !l.Hidden && len(s.requests)+len(s.holds) == 0:
	case l.Kind == trace.Request && l.Hidden:
		a = new(attempt)
		s.requests[l.Lock] = a
	case l.Kind == trace.Cancel, l.Kind == trace.Enter && !l.Hidden:
		a = s.requests[l.Lock]
		a.decide(l.Kind == trace.Enter)
		delete(s.requests, l.Lock)
	case l.Kind == trace.Enter:
		if a = s.requests[l.Lock]; a == nil || a.decided {
			a, cancels = new(attempt), true
		}
		s.holds[id] = a
		delete(s.requests, l.Lock)
	case l.Kind.Reveals():
		s.holds[id].decide(true)
		delete(s.holds, id)
	case l.Kind == trace.Extend:
		a = s.holds[id]
	case l.Kind == trace.Exit, l.Kind == trace.Lost:
		a = s.holds[id]
		a.decide(false)
		delete(s.holds, id)
	case l.Kind == trace.Start:
		for _, open := range slices.AppendSeq(slices.Collect(maps.Values(s.requests)), maps.Values(s.holds)) {
			open.decide(false)
		}
		clear(s.requests)
		clear(s.holds)
	}
	return a, cancels
}

// Close closes the source, if that needs it.
func (s *sieve) Close() error {
	if c, ok := s.Source.(io.Closer); ok {
		return c.Close()
	}
	return nil
}

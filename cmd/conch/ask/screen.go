package ask

import (
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/cmd/conch/show"
	"github.com/conchlock/conch/internal/text/words"
	"github.com/conchlock/conch/view"
)

// screen shows a text that changes: at a terminal in place, else one after the other.
type screen struct {
	out      io.Writer
	terminal bool
	last     string
}

func newScreen(out io.Writer) *screen { return &screen{out: out, terminal: show.Redraws(out)} }

// show shows a text. Where it cannot be in place it is left out if its key is the last one's.
func (s *screen) show(key, text string) {
	first := s.last == ""
	switch {
	case s.terminal && first:
		fmt.Fprint(s.out, "\x1b[2J")
		fallthrough
	case s.terminal: // each line up to its end, then what is below
		text = words.Wrap(text, show.Columns(s.out))
		fmt.Fprint(s.out, "\x1b[H", strings.ReplaceAll(text, "\n", "\x1b[K\n"), "\x1b[J")
	case key == s.last:
		return
	case !first:
		fmt.Fprintln(s.out)
		fallthrough
	default:
		fmt.Fprint(s.out, text)
	}
	s.last = key
}

// still is a view without what changes while holders and queues stay the same.
func still(v *view.View) *view.View {
	then := time.Unix(0, 0)
	s := view.View{At: then, More: v.More, Incomplete: v.Incomplete, Blocked: v.Blocked}
	for _, l := range v.Locks {
		if l.Holder != nil {
			h := *l.Holder
			h.Since = then
			if !h.Deadline.IsZero() {
				h.Deadline = then
			}
			h.Reservation = stillReservation(h.Reservation, v.At)
			l.Holder = &h
		}
		sharers := l.Sharers
		l.Sharers = nil
		for _, h := range sharers {
			h.Since, h.Deadline = then, then
			l.Sharers = append(l.Sharers, h)
		}
		if l.Lent != nil {
			l.Lent = &view.Lent{Peer: l.Lent.Peer, Until: then}
		}
		if l.Lapsing != nil {
			l.Lapsing = new(*l.Lapsing)
			l.Lapsing.Until = then
		}
		waiters := l.Waiters
		l.Waiters = nil
		for _, w := range waiters {
			w.Since, w.WaitsFor = then, nil
			l.Waiters = append(l.Waiters, w)
		}
		s.Locks = append(s.Locks, l)
	}
	for _, silent := range v.Silent {
		s.Silent = append(s.Silent, view.Silent{Peer: silent.Peer, Since: then, Dead: silent.Dead})
	}
	return &s
}

// stillReservation is a reservation, or nil, without its times.
func stillReservation(r *view.Reservation, now time.Time) *view.Reservation {
	if r == nil {
		return nil
	}
	s := &view.Reservation{Token: r.Token, Label: r.Label, Ended: r.Ended}
	if r.Ended != "" && r.RenewedRecently(now) { // The next step depends on that.
		s.Renewed = time.Unix(0, 0)
	}
	return s
}

// stillJobs is a list of jobs, or nil, without what changes as time passes.
func stillJobs(list *view.Jobs) *view.Jobs {
	if list == nil {
		return nil
	}
	s := view.Jobs{At: time.Unix(0, 0), Incomplete: list.Incomplete}
	for _, j := range list.Jobs {
		if j.Running != nil {
			j.Running = &view.Run{Key: j.Running.Key, By: j.Running.By}
		}
		j.Reservation = stillReservation(j.Reservation, list.At)
		s.Jobs = append(s.Jobs, j)
	}
	return &s
}

// stillStatus is a status without what changes while peers stay up or down.
func stillStatus(s conch.Status) *conch.Status {
	then := time.Unix(0, 0)
	s.Since, s.Abstains = then, 0
	peers := s.Peers
	s.Peers = nil
	for _, p := range peers {
		p.Since, p.RoundTrip = then, 0
		s.Peers = append(s.Peers, p)
	}
	return &s
}

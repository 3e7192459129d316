package ask

import (
	"cmp"
	"fmt"
	"io"
	"strings"
	"sync"
	"time"

	"github.com/conchlock/conch/cmd/conch/show"
	"github.com/conchlock/conch/view"
)

// waitLine is the one line at a terminal that says what a wish waits for. It is written
// over and over, and gone in the end.
type waitLine struct {
	out   io.Writer
	lock  string
	width func() int
	stop  chan struct{}
	done  chan struct{}

	mu    sync.Mutex
	known bool
	place int
	seen  view.Lock
}

func newWaitLine(out io.Writer, lock string) *waitLine {
	l := &waitLine{out: out, lock: lock, width: func() int { return show.Columns(out) }, stop: make(chan struct{}), done: make(chan struct{})}
	go l.run()
	return l
}

// tell is told what the wish waits for.
func (l *waitLine) tell(place int, seen view.Lock) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.known, l.place, l.seen = true, place, seen
	l.write(time.Now())
}

// run brings the line up to date as time passes.
func (l *waitLine) run() {
	defer close(l.done)
	tick := time.Tick(time.Second)
	for {
		select {
		case now := <-tick:
			l.mu.Lock()
			if l.known {
				l.write(now)
			}
			l.mu.Unlock()
		case <-l.stop:
			return
		}
	}
}

// end takes the line away.
func (l *waitLine) end() {
	close(l.stop)
	<-l.done
	if l.known {
		fmt.Fprint(l.out, "\r\x1b[K")
	}
}

// write writes the line. l.mu is held.
func (l *waitLine) write(now time.Time) {
	text := []rune(waitingFor(cmp.Or(l.seen.Name, l.lock), l.place, &l.seen, now))
	if most := l.width() - 1; most > 0 && len(text) > most {
		text = append(text[:most-1], '…')
	}
	fmt.Fprintf(l.out, "\r\x1b[K%s", string(text))
}

// waitingFor says in a line what a wish waits for.
func waitingFor(lock string, place int, l *view.Lock, now time.Time) string {
	if isOurs(l) {
		return "waiting to hear whether it is done: " + lock
	}
	var b strings.Builder
	fmt.Fprintf(&b, "waiting for %s: %s", lock, heldBy(l, now))
	if place > 0 {
		fmt.Fprintf(&b, "; number %d of %d in the queue", place, len(l.Waiters)+l.More)
	} else {
		fmt.Fprintf(&b, "; %d in the queue", len(l.Waiters)+l.More)
	}
	if l.Holder != nil && l.Holder.Label != "" {
		b.WriteString("; by " + l.Holder.Label)
	}
	return b.String()
}

// heldBy says in a few words who has a lock. It never says that nobody does, since its
// caller has had to wait for something.
func heldBy(l *view.Lock, now time.Time, silent ...string) string {
	switch h := l.Holder; {
	case len(l.Sharers) > 1:
		return fmt.Sprintf("shared by %d, the first at %s for %s", len(l.Sharers), h.Peer, show.Age(now.Sub(h.Since)))
	case h != nil && h.Silent:
		return fmt.Sprintf("held at %s for %s, which does not answer", h.Peer, show.Age(now.Sub(h.Since)))
	case h != nil:
		return fmt.Sprintf("held at %s for %s", h.Peer, show.Age(now.Sub(h.Since)))
	case l.Lent != nil:
		return fmt.Sprintf("%s may hold it and does not answer, for another %s at most", l.Lent.Peer, show.Age(l.Lent.Until.Sub(now)))
	case len(silent) > 0:
		return "who holds it cannot be known: no answer from " + strings.Join(silent, ", ")
	case len(l.Waiters) > 0 && len(l.Waiters[0].WaitsFor) > 0:
		return "who holds it is not known yet: no answer from " + strings.Join(l.Waiters[0].WaitsFor, ", ")
	}
	return "no holder is known"
}

// whoHolds says who has a lock and what for, and who does not answer, for whoever did not
// get it.
func whoHolds(v *view.View, lock string) string {
	var silent []string
	for _, s := range v.Silent {
		silent = append(silent, s.Peer)
	}
	l := v.Lock(lock)
	text := heldBy(&l, v.At, silent...)
	if l.Holder != nil && l.Holder.Label != "" {
		text += "; " + l.Holder.Label
	}
	if len(silent) > 0 && (l.Holder != nil || l.Lent != nil) {
		text += "; no answer from " + strings.Join(silent, ", ")
	}
	return text
}

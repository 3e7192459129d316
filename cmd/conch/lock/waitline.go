package lock

import (
	"cmp"
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/conchlock/conch/cmd/conch/show"
	"github.com/conchlock/conch/internal/text/labelparts"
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

// above returns a function that takes the line away before it says something.
func (l *waitLine) above(say func(string)) func(string) {
	return func(text string) {
		l.mu.Lock()
		defer l.mu.Unlock()
		if l.known {
			fmt.Fprint(l.out, "\r\x1b[K")
		}
		say(text)
	}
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

// waitingFor says in one line why a request is waiting, and where it is in the queue.
func waitingFor(lock string, place int, l *view.Lock, now time.Time) string {
	if isOurs(l) {
		return "checking whether " + lock + " has already run"
	}
	if queue := len(l.Waiters) + l.More; place > 0 && queue > 1 {
		lock += fmt.Sprintf(" (number %d of %d)", place, queue)
	}

	// The line is cut at the terminal's edge, so a reader's real obstacle has to come first.
	if w := writerAhead(place, l); w != nil {
		writer := cmp.Or(labelparts.On(w.Label, w.Host), "a writer")
		return fmt.Sprintf("waiting for %s: behind %s, which waits for the whole lock", lock, writer)
	}
	return fmt.Sprintf("waiting for %s: %s", lock, l.Explain(now))
}

// writerAhead returns the waiting writer that alone keeps the reader at this place in the queue out,
// or nil.
func writerAhead(place int, l *view.Lock) *view.Waiter {
	const reader = "1"
	isReader := place > 0 && place <= len(l.Waiters) && l.Waiters[place-1].Share == reader
	wouldFit := l.Holder != nil && l.Holder.Share == reader && l.Blocked == ""
	if !isReader || !wouldFit {
		return nil
	}

	for i, w := range l.Waiters[:place-1] {
		if w.Share == "" {
			return &l.Waiters[i]
		}
	}
	return nil
}

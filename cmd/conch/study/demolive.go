package study

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"strings"
	"sync"
	"time"

	"github.com/conchlock/conch/internal/lab/cluster"
	"github.com/conchlock/conch/internal/lab/history"
)

const (
	liveEvery = 100 * time.Millisecond
	liveTime  = 6 * time.Second        // what a demo to look at takes, about, if that is possible
	liveWork  = 200 * time.Millisecond // and how long a peer is inside then, at most
)

// playSlowly runs the peers so that people can watch them, and shows them.
func (o *demoOptions) playSlowly(ctx context.Context, out io.Writer, width int) error {
	cfg := o.Config
	cfg.Work = min(liveTime/time.Duration(cfg.Peers*cfg.Entries), liveWork)
	v := &liveView{out: out, columns: width, tail: history.NewTail(cfg.Dir, followKept)}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var watching sync.WaitGroup
	stop := make(chan struct{})
	watching.Go(func() { v.run(stop) })
	err := cluster.Run(ctx, cfg, v)
	close(stop)
	watching.Wait()
	v.clear()
	writeFirst(out, v.news.String(), newsShown)
	return err
}

// liveView shows the lanes of a run that goes on, in place, and the last news below them.
type liveView struct {
	out     io.Writer
	columns int // of the terminal
	tail    *history.Tail
	lines   int // that are shown

	mu   sync.Mutex
	news bytes.Buffer
}

// Write takes news.
func (v *liveView) Write(text []byte) (int, error) {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.news.Write(text)
}

func (v *liveView) run(stop <-chan struct{}) {
	tick := time.Tick(liveEvery)
	for {
		select {
		case <-stop:
			return
		case <-tick:
			v.draw()
		}
	}
}

// draw draws the lanes anew.
func (v *liveView) draw() {
	var l *lanes
	if _, err := v.tail.Read(func(m *history.Merger) { l = newLanes(m) }); err != nil || l == nil || l.begin.IsZero() {
		return // the next look may find more
	}
	var text strings.Builder
	fmt.Fprintf(&text, "\n%s\n", legendOfLanes)
	l.write(&text, max(min(v.columns-remarkWidth, 100), 10), func(p *lane) string { return fmt.Sprintf("%4d sent  %s", p.messages, p.last) })
	v.mu.Lock()
	news := strings.Split(strings.TrimSpace(v.news.String()), "\n")
	v.mu.Unlock()
	fmt.Fprintln(&text, news[len(news)-1])
	v.clear()
	for line := range strings.Lines(text.String()) {
		if r := []rune(line); len(r) > v.columns { // it would take two
			line = string(r[:v.columns-1]) + "\n"
		}
		fmt.Fprint(v.out, paint(v.out, line))
		v.lines++
	}
}

// remarkWidth is the room for what stands before and behind a lane.
const remarkWidth = 46

// clear takes away what is shown.
func (v *liveView) clear() {
	if v.lines > 0 {
		fmt.Fprintf(v.out, "\x1b[%dA\x1b[J", v.lines)
	}
	v.lines = 0
}

package study

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/lab/cluster"
	"github.com/conchlock/conch/internal/lab/history"
	"github.com/conchlock/conch/internal/testkit/tracetest"
	"github.com/conchlock/conch/internal/trace"
)

// A peer is inside as long as one of its callers is.
func TestLanesOfSharers(t *testing.T) {
	reader := algo.Share{Take: 1, Of: algo.Many}
	begin := time.Date(2026, 11, 23, 10, 0, 0, 0, time.UTC)
	var events []trace.Event
	for i, e := range []trace.Event{
		{Kind: trace.Request, Share: reader}, {Kind: trace.Enter, Token: 1, Share: reader},
		{Kind: trace.Request, Share: reader}, {Kind: trace.Enter, Token: 2, Lowest: 1, Share: reader},
		{Kind: trace.Exit, Token: 2}, {Kind: trace.Request}, {Kind: trace.Exit, Token: 1},
	} {
		e.At, e.Peer, e.Incarnation, e.Clock, e.Lock = begin.Add(time.Duration(i)*time.Second), "a", 1, algo.Time(i+1), cluster.Lock
		events = append(events, e)
	}
	run := tracetest.Trace{"a": events}
	l := newLanes(history.Merge(history.NewReader("a", bytes.NewReader(run.Text("a")), false)))
	var out strings.Builder
	l.write(&out, 6, func(l *lane) string { return l.last })
	if got, want := out.String(), "a    ·█████  waits\n"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

package tracetest

import (
	"time"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/trace"
)

// Moved returns a run in which the hold with token 1 enters at a, which is killed. It moves to
// b and on to c, where it leaves before b has noticed. A caller at c waits for it all that
// time. The events are a millisecond apart.
func Moved(begin time.Time) Trace {
	run := Trace{}
	for i, e := range []trace.Event{
		{Peer: "a", Kind: trace.Start},
		{Peer: "b", Kind: trace.Start},
		{Peer: "c", Kind: trace.Start},
		{Peer: "a", Kind: trace.Request},
		{Peer: "a", Kind: trace.Enter, Token: 1, Lease: time.Second},
		{Peer: "a", Kind: trace.Ticket, Token: 1},
		{Peer: "c", Kind: trace.Request},
		{Peer: "a", Kind: trace.Crash},
		{Peer: "b", Kind: trace.Resume, Token: 1, Lease: time.Second},
		{Peer: "c", Kind: trace.Resume, Token: 1, Lease: time.Second},
		{Peer: "c", Kind: trace.Exit, Token: 1},
		{Peer: "c", Kind: trace.Enter, Token: 2, Lease: time.Second},
		{Peer: "b", Kind: trace.LetGo, Token: 1},
		{Peer: "c", Kind: trace.Exit, Token: 2},
	} {
		e.At, e.Incarnation, e.Clock = begin.Add(time.Duration(i)*time.Millisecond), 1, algo.Time(i+1)
		if e.Kind != trace.Start && e.Kind != trace.Crash {
			e.Lock = "demo"
		}
		run[e.Peer] = append(run[e.Peer], e)
	}
	return run
}

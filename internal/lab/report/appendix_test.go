package report

import (
	"strings"
	"testing"
	"time"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/testkit/tracetest"
	"github.com/conchlock/conch/internal/trace"
)

// The appendix tells apart what can become of a message that its sender gives up.
func TestAppendixTellsWhatHasArrived(t *testing.T) {
	t.Parallel()
	run, now := tracetest.Trace{}, time.Date(2026, 11, 23, 10, 0, 0, 0, time.UTC)
	record := func(peer algo.PeerName, clock algo.Time, kind trace.Kind, messages ...*trace.Message) {
		for _, m := range messages {
			now = now.Add(time.Millisecond)
			run[peer] = append(run[peer], trace.Event{At: now, Peer: peer, Incarnation: 1, Clock: clock, Kind: kind, Message: m})
		}
	}
	message := func(number uint64, kind string) *trace.Message {
		return &trace.Message{ID: trace.MessageID{From: "a", Incarnation: 1, Number: number}, Kind: kind, From: "a", To: "b", Clock: 2}
	}
	early, late, discarded, lost := message(1, "early"), message(2, "late"), message(3, "discarded"), message(4, "lost")

	record("a", 1, trace.Start, nil)
	record("b", 1, trace.Start, nil)
	record("a", 2, trace.Send, early, late, discarded, lost)
	record("b", 3, trace.Receive, early)
	record("a", 2, trace.Drop, early, late, discarded, lost)
	record("b", 4, trace.Receive, late)
	record("b", 4, trace.Drop, discarded)
	record("a", 3, trace.Stop, nil)
	record("b", 5, trace.Stop, nil)

	said := text(compose(t, options(), write(t, run)).Blocks)
	for want, count := range map[string]int{
		"2 lines about closed connections are not shown.":                                                    1,
		"has no acknowledgement for lost to b when the link ends a-1-4; no log shows that b has received it": 1,
		"drops discarded from a to b a-1-3":                                                                  1,
		"has no acknowledgement":                                                                             2,
		"drops":                                                                                              1,
	} {
		if got := strings.Count(said, want); got != count {
			t.Errorf("the report says %q %d times, want %d:\n%s", want, got, count, said)
		}
	}
}

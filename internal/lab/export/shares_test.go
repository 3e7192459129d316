package export

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/testkit/tracetest"
	"github.com/conchlock/conch/internal/trace"
)

// sharing is a run of a peer with three readers, the third of which has had the whole lock at first.
func sharing(begin time.Time) tracetest.Trace {
	reader := algo.Share{Take: 1, Of: algo.Many}
	var events []trace.Event
	for i, e := range []trace.Event{
		{Kind: trace.Start},
		{Kind: trace.Request, Share: reader}, {Kind: trace.Enter, Token: 1, Share: reader},
		{Kind: trace.Request, Share: reader}, {Kind: trace.Enter, Token: 2, Lowest: 1, Share: reader},
		{Kind: trace.Exit, Token: 1}, {Kind: trace.Exit, Token: 2},
		{Kind: trace.Request}, {Kind: trace.Enter, Token: 3},
		{Kind: trace.Extend, Token: 3, Lease: time.Second, Share: reader}, {Kind: trace.Exit, Token: 3},
	} {
		e.At, e.Peer, e.Incarnation, e.Clock = begin.Add(time.Duration(i)*time.Millisecond), "a", 1, algo.Time(i+1)
		if e.Kind != trace.Start {
			e.Lock = "demo"
		}
		events = append(events, e)
	}
	return tracetest.Trace{"a": events}
}

// Holds that share a lock stand side by side: on one track, Perfetto would put one into the other.
func TestPerfettoShares(t *testing.T) {
	begin := time.Date(2026, 11, 23, 10, 0, 0, 0, time.UTC)
	var b bytes.Buffer
	if err := Perfetto(&b, merge(sharing(begin)), begin); err != nil {
		t.Fatal(err)
	}
	var file struct {
		TraceEvents []event `json:"traceEvents"`
	}
	if err := json.Unmarshal(b.Bytes(), &file); err != nil {
		t.Fatal(err)
	}
	got := map[string]string{}
	for _, e := range file.TraceEvents {
		if e.Phase == "X" && e.Name != "waits" {
			got[e.Name] += fmt.Sprintf("track %d from %.0f to %.0f, %v, %v; ", e.TID, e.Time, e.Time+*e.Duration, e.Args["share"], e.Args["ended"])
		}
	}
	want := map[string]string{
		"shares, token 1": "track 2 from 2000 to 5000, shared, it left; ",
		"shares, token 2": "track 3 from 4000 to 6000, shared, it left; ",
		"holds, token 3":  "track 2 from 8000 to 9000, <nil>, it let others in; ",
		"shares, token 3": "track 2 from 9000 to 10000, shared, it left; ",
	}
	if fmt.Sprint(got) != fmt.Sprint(want) {
		t.Errorf("got\n%v\nwant\n%v", got, want)
	}
}

func TestShiVizShares(t *testing.T) {
	var b bytes.Buffer
	if err := ShiViz(&b, merge(sharing(time.Now()))); err != nil {
		t.Fatal(err)
	}
	for _, says := range []string{"wants the lock (shared)", "enters the critical section (token 2) (shared)", "keeps a share of the lock (token 3) (shared)"} {
		if !strings.Contains(b.String(), says) {
			t.Errorf("it does not say %q:\n%s", says, b.String())
		}
	}
}

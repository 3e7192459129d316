package story

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/conchlock/conch/internal/trace"
)

func TestNoteAboutAWaitIsToldAtItsOwnTime(t *testing.T) {
	s := newScript("a", "c")
	sameStep := func(e trace.Event) {
		s.clocks["c"]--
		s.event("c", e)
	}
	s.event("a", trace.Event{Kind: trace.Request})
	s.event("a", trace.Event{Kind: trace.Enter, Token: 1})
	s.event("c", trace.Event{Kind: trace.Request})
	s.clocks["c"]--
	s.message("c", "a", "request")
	for _, waited := range []string{"2s", "4s"} {
		s.now = s.now.Add(2 * time.Second)
		sameStep(trace.Event{Kind: trace.Note, Reason: "has waited for " + waited})
	}
	s.now = s.now.Add(time.Second)
	s.event("a", trace.Event{Kind: trace.Exit, Token: 1})
	s.clocks["a"]--
	s.message("a", "c", "reply")
	sameStep(trace.Event{Kind: trace.Enter, Token: 2})

	story, err := collected(t, s.run, "").Tell(2)
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, r := range story.Rows {
		if r.Since >= 0 {
			got = append(got, fmt.Sprint(r.Since.Round(time.Second), " ", r.Text()))
		}
	}
	want := []string{
		"0s c asks for the lock (request 2.c) and sends request to a",
		"0s a receives request from c",
		"2s c has waited for 2s",
		"4s c has waited for 4s",
		"5s a leaves (fencing token 1) and sends reply to c",
		"5s c receives reply from a and enters with fencing token 2",
	}
	if !slices.Equal(got, want) {
		t.Errorf("the rows are\n%q, want\n%q", got, want)
	}
}

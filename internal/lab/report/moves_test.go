package report

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/conchlock/conch/internal/lab/history"
	"github.com/conchlock/conch/internal/lab/report/spacetime"
	"github.com/conchlock/conch/internal/lab/report/story"
	"github.com/conchlock/conch/internal/testkit/tracetest"
	"github.com/conchlock/conch/internal/trace"
)

func movedRun() *history.Merger {
	run := tracetest.Moved(time.Date(2026, 11, 23, 10, 0, 0, 0, time.UTC))
	var readers []*history.Reader
	for name := range run {
		readers = append(readers, history.NewReader(name, bytes.NewReader(run.Text(name)), false))
	}
	return history.Merge(readers...)
}

func TestMovedHoldIsOneEntry(t *testing.T) {
	entries := scanRun(movedRun()).locks["demo"].entries
	if x := entries[0]; len(entries) != 2 || x.how != trace.Exit || x.endedAt.Sub(x.at) != 6*time.Millisecond {
		t.Errorf("the first of %d entries is %+v", len(entries), x)
	}
}

func TestMovedHoldIsExplained(t *testing.T) {
	stories, err := story.Collect(movedRun().Events(), "demo")
	if err != nil {
		t.Fatal(err)
	}
	told, err := stories.Tell(2)
	if err != nil {
		t.Fatal(err)
	}
	text := strings.Join(strings.Fields(strings.Join(told.Lines(), " ")), " ")
	if !strings.Contains(text, "through c until +4.00 ms") || strings.Contains(text, "killed inside") {
		t.Error(text)
	}
}

func TestMovedHoldIsDrawn(t *testing.T) {
	timeline, err := spacetime.Collect(movedRun(), spacetime.Options{Lock: "demo", Most: 100})
	if err != nil {
		t.Fatal(err)
	}
	text := fmt.Sprint(*timeline.Pages(picture(3))[0])
	if !strings.Contains(text, "takes over") || !strings.Contains(text, "lets go") || strings.Contains(text, "loses the lock") {
		t.Error(text)
	}
}

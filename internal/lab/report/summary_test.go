package report

import (
	"bytes"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/conchlock/conch/internal/lab/report/document"
	"github.com/conchlock/conch/internal/lab/report/drawing"
	"github.com/conchlock/conch/internal/testkit/longtest"
	"github.com/conchlock/conch/internal/testkit/tracetest"
	"github.com/conchlock/conch/internal/trace"
)

var pageOfPDF = regexp.MustCompile(`/Type /Page\b`)

// TestSummaryHasTwoPages makes summaries of one run and of many, with many peers and many
// entries.
func TestSummaryHasTwoPages(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	small := write(t, tracetest.Play(tracetest.Config{Seed: 1, Peers: 3, Entries: 3, Kill: true, Restart: true}))
	big := write(t, tracetest.Play(tracetest.Config{Seed: 2, Peers: 31, Entries: 4, Locks: 2, Kill: true}))
	var many []string
	for range 8 {
		many = append(many, small, big, big)
	}
	for _, dirs := range [][]string{{small}, {big}, {small, big}, {big, big, big}, {big, big, big, big}, many} {
		o := options()
		o.Summary = true
		d, err := Compose(dirs, o)
		if err != nil {
			t.Fatal(err)
		}
		var pdf bytes.Buffer
		if err := d.PDF(&pdf); err != nil {
			t.Fatal(err)
		}
		if n := len(pageOfPDF.FindAll(pdf.Bytes(), -1)); n > 2 {
			t.Errorf("the summary of %d runs has %d pages", len(dirs), n)
		}
	}
}

// TestSummaryComesFirst wants what the summary says at the beginning of the report, and
// nothing of the assignment.
func TestSummaryComesFirst(t *testing.T) {
	t.Parallel()
	d := compose(t, options(), write(t, tracetest.Play(tracetest.Config{Seed: 4, Peers: 3, Entries: 3})))
	if f, ok := d.Blocks[1].(document.Figure); !ok || f.Drawing.Title != "Who was inside, and when" {
		t.Errorf("the report does not begin with the timeline, but with %T", d.Blocks[1])
	}
	said := text(d.Blocks)
	if !strings.HasPrefix(said, "The run is sound. ") || !strings.Contains(said, "Longest wait: ") || !strings.Contains(said, "No peer crashed") {
		t.Errorf("the report begins with\n%.600s", said)
	}
	if strings.Contains(said, "requirement | ") {
		t.Error("the report has the table of requirements")
	}
}

// TestSummaryOfCrash has a holder that was killed: with an event that says so, and with none.
func TestSummaryOfCrash(t *testing.T) {
	t.Parallel()
	run := tracetest.Play(tracetest.Config{Seed: 5, Peers: 3, Entries: 4, Kill: true, Restart: true})
	for _, silent := range []bool{false, true} {
		if silent {
			for name, events := range run {
				var kept []trace.Event
				for _, e := range events {
					if e.Kind != trace.Crash {
						kept = append(kept, e)
					}
				}
				run[name] = kept
			}
		}
		r, err := readRun(write(t, run), 1, "")
		if err != nil {
			t.Fatal(err)
		}
		if len(r.downs) == 0 || !r.downs[0].to.After(r.downs[0].from) {
			t.Errorf("silent %v: the peers were down %v", silent, r.downs)
		}
	}
}

// TestTimelineStaysWithin has all shapes within the picture, no label over another, and
// nobody inside while it is down.
func TestTimelineStaysWithin(t *testing.T) {
	t.Parallel()
	for _, c := range configs() {
		r, err := readRun(write(t, tracetest.Play(c)), 1, "")
		if err != nil {
			t.Fatal(err)
		}
		if r.lock == nil || len(r.lock.entries) == 0 {
			continue
		}
		line := r.newTimeline()
		d := line.draw(r, summaryPicture)
		if d.Height > summaryPicture+1 {
			t.Errorf("%+v: the picture is %.0f high", c, d.Height)
		}
		var labels [][4]float64
		for _, s := range d.Shapes {
			switch s := s.(type) {
			case drawing.Box:
				if s.X < 0 || s.Width < 0 || s.X+s.Width > d.Width+1 || s.Y+s.Height > d.Height {
					t.Errorf("%+v: a box is outside: %+v", c, s)
				}
			case drawing.Text:
				p := s.Patch()
				now := [4]float64{p[0].X, p[0].Y, p[2].X, p[2].Y}
				for _, b := range labels {
					if now[0] < b[2]-3 && now[2] > b[0]+3 && now[1] < b[3]-3 && now[3] > b[1]+3 {
						t.Errorf("%+v: the label %q is over another", c, s.Text)
					}
				}
				labels = append(labels, now)
			}
		}
		for _, a := range line.spans {
			for _, b := range line.spans {
				if a.peer == b.peer && a.what == drawing.Holding && b.what == drawing.Broken && a.from.Before(b.to) && b.from.Before(a.to) {
					t.Errorf("%+v: %s is inside while it is down", c, a.peer)
				}
			}
		}
	}
}

// TestLongQuietIsShort draws a time in which nobody was inside short, and holds to scale.
func TestLongQuietIsShort(t *testing.T) {
	t.Parallel()
	begin := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	at := func(ms int) time.Time { return begin.Add(time.Duration(ms) * time.Millisecond) }
	line := &timeline{from: begin, to: at(100_000_020)}
	line.add(span{"a", begin, at(10), drawing.Holding})
	line.add(span{"b", at(100_000_010), at(100_000_020), drawing.Holding})
	line.shorten()
	line.scale = 10 / float64(10*time.Millisecond)
	if len(line.breaks) != 1 {
		t.Fatalf("%d times are drawn short", len(line.breaks))
	}
	for ms, want := range map[int]float64{0: 0, 5: 5, 10: 10, 50_000_010: 10 + laneBreak/2, 100_000_010: 10 + laneBreak, 100_000_020: 20 + laneBreak} {
		if got := line.x(at(ms)); got < want-0.01 || got > want+0.01 {
			t.Errorf("%d ms are at %.2f, want %.2f", ms, got, want)
		}
	}
	d := &drawing.Drawing{}
	line.axis(d, 0, 0)
	if len(d.Shapes) > 20 {
		t.Errorf("%d shapes on the axis", len(d.Shapes))
	}
}

// TestTimelineOfLateLoss has a hold that is lost near the end of a run that is shown as a whole.
func TestTimelineOfLateLoss(t *testing.T) {
	t.Parallel()
	const entries = timelineEntries - 10
	run := tracetest.Play(tracetest.Config{Peers: 1, Entries: entries})
	run["a"][len(run["a"])-2].Kind = trace.Lost // the last exit, before the stop
	r, err := readRun(write(t, run), 1, "")
	if err != nil {
		t.Fatal(err)
	}
	if line := r.newTimeline(); line.first != 0 || line.end != entries {
		t.Errorf("it shows the entries %d to %d of %d", line.first+1, line.end, entries)
	}
}

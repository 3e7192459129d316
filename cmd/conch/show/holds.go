package show

import (
	"bytes"
	"fmt"
	"io"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/conchlock/conch/internal/text/labelparts"
	"github.com/conchlock/conch/view"
)

// Holds prints the answer to a query of conch history, with the times in a zone.
func Holds(out io.Writer, past *view.Holds, q view.HoldsQuery, zone *time.Location) error {
	var text bytes.Buffer
	since := q.Since.In(zone).Format(time.DateTime + " MST")
	switch {
	case len(past.Holds) > 0:
		holdRows(&text, past, zone)
	case q.Until.IsZero():
		fmt.Fprintf(&text, "No hold is recorded since %s.\n", since)
	default:
		fmt.Fprintf(&text, "No hold is recorded at %s.\n", since)
	}

	for _, g := range past.Gaps {
		fmt.Fprintf(&text, "MISSING: %s\n", Text(g.Explain(zone)))
	}
	for _, note := range past.Notes {
		fmt.Fprintln(&text, Text(note))
	}
	_, err := text.WriteTo(out)
	return err
}

func holdRows(out *bytes.Buffer, past *view.Holds, zone *time.Location) {
	const day, clock = "01-02 ", "15:04:05.0"
	usual := past.At.In(zone).Format("MST")
	format := func(t time.Time, layout string) string {
		if t.Format("MST") != usual { // Summer time has begun or ended since.
			layout += " MST"
		}
		return t.Format(layout)
	}

	w := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintf(w, "LOCK\tFROM (%s)\tTO\tKIND\tTOKEN\tPEERS\tBY\tEND\n", usual)
	for _, h := range past.Holds {
		start, end := h.Start.In(zone), h.End.In(zone)
		to := format(end, day+clock)
		switch {
		case h.Outcome == view.OutcomeHeld:
			to = "now"
		case h.End.IsZero():
			to = "?"
		case end.Format(time.DateOnly) == start.Format(time.DateOnly):
			to = format(end, clock)
		}
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%d\t%s\t%s\t%s\n", Text(h.Lock), format(start, day+clock), to, Text(h.Kind), h.Token,
			Text(strings.Join(h.Peers, ">")), Text(labelparts.On(h.Label, h.Host)), Text(h.Explain()))
	}
	_ = w.Flush() // A buffer takes everything.
}

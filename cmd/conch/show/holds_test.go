package show

import (
	"strings"
	"testing"
	"time"
	_ "time/tzdata" // for machines without zones

	"github.com/conchlock/conch/view"
)

func TestHoldsNameAZoneThatDiffersFromTheHeading(t *testing.T) {
	berlin, err := time.LoadLocation("Europe/Berlin")
	if err != nil {
		t.Fatal(err)
	}
	start := time.Date(2026, 10, 25, 0, 40, 0, 0, time.UTC) // The clocks go back 20 minutes later.
	hold := view.Hold{Lock: "x", Start: start, End: start.Add(30 * time.Minute), Outcome: view.OutcomeReleased}
	past := view.Holds{At: start.Add(8 * time.Hour), Holds: []view.Hold{hold}}

	var out strings.Builder
	if err := Holds(&out, &past, view.HoldsQuery{}, berlin); err != nil {
		t.Fatal(err)
	}
	if text := out.String(); !strings.Contains(text, "FROM (CET)") || !strings.Contains(text, "10-25 02:40:00.0 CEST  02:10:00.0  ") {
		t.Errorf("got\n%s", text)
	}
}

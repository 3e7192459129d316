package history

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/trace"
)

// describe writes a change as -TOKEN for each stay that ends, +TOKEN for one that begins, and
// then the holds that end or are over.
func describe(c Change) string {
	var words []string
	for _, s := range c.Left {
		words = append(words, fmt.Sprint("-", s.Token))
	}
	if c.Began != nil {
		words = append(words, fmt.Sprint("+", c.Began.Token))
	}
	for _, h := range c.Ended {
		words = append(words, map[bool]string{false: "ends", true: "over"}[h.Over], fmt.Sprint(h.Token))
	}
	return strings.Join(words, " ")
}

func TestHolds(t *testing.T) {
	// Each line is PEER KIND TOKEN, then "shared" if the event has a share, and the change.
	for name, lines := range map[string][]string{
		"a plain hold": {"a enter 1: +1", "a extend 1:", "a exit 1: -1 over 1"},
		"sharers":      {"a enter 1 shared: +1", "a enter 2 shared: +2", "a lost 2: -2 over 2", "a crash 0: -1 ends 1", "a start 0:"},
		"a downgrade":  {"a enter 1: +1", "a extend 1 shared: -1 +1", "a enter 2 shared: +2", "a stop 0: -1 -2 ends 1 ends 2"},
		"a move after a crash": {
			"a enter 1: +1", "a ticket 1:", "a crash 0: -1 ends 1", "b resume 1: +1", "b exit 1: -1 over 1",
		},
		"the old peer notices late": {
			"a enter 1: +1", "a ticket 1:", "b resume 1: +1", "a extend 1 shared: -1 +1", "a let-go 1: -1", "b let-go 1: -1 ends 1",
		},
		"a loss after it was let go": {"a enter 1: +1", "a let-go 1: -1 ends 1", "b lost 1: over 1", "a lost 1:"},
		"a resume at the same peer":  {"a enter 1: +1", "a ticket 1:", "a resume 1: -1 +1", "a exit 1: -1 over 1"},
		"a resume after the exit":    {"a enter 1: +1", "a ticket 1:", "a exit 1: -1 over 1", "b resume 1: +1", "b crash 0: -1"},
		"an exit is missing":         {"a enter 1: +1", "a enter 2: -1 +2 ends 1"},
		"the entries are missing":    {"a enter 3 shared: +3", "a exit 1:", "a extend 2 shared:", "b resume 2: +2", "b exit 2: -2 over 2"},
		"a token is given twice":     {"a enter 1: +1", "b enter 1: +1", "a exit 1: -1 over 1", "b exit 1: -1 over 1"},
	} {
		var events []*Merged
		for _, line := range lines {
			head, _, _ := strings.Cut(line, ":")
			e := &Merged{Line: &Line{Event: trace.Event{Lock: "x"}}, Who: int(head[0] - 'a')}
			if _, err := fmt.Sscan(head, &e.Peer, &e.Kind, &e.Token); err != nil {
				t.Fatal(err)
			}
			if strings.HasSuffix(head, "shared") {
				e.Share = algo.Share{Take: 1, Of: algo.Many}
			}
			events = append(events, e)
		}
		for e, c := range Holds(slices.Values(events)) {
			head, want, _ := strings.Cut(lines[slices.Index(events, e)], ":")
			if got := describe(c); got != strings.TrimSpace(want) {
				t.Errorf("%s: %s makes %q, want %q", name, head, got, strings.TrimSpace(want))
			}
		}
	}
}

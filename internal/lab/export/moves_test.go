package export

import (
	"strings"
	"testing"
	"time"

	"github.com/conchlock/conch/internal/testkit/tracetest"
)

// A hold that has moved appears at each of its peers, with its token.
func TestMovedHold(t *testing.T) {
	begin := time.Date(2026, 11, 23, 10, 0, 0, 0, time.UTC)
	var b strings.Builder
	if err := Perfetto(&b, merge(tracetest.Moved(begin)), begin); err != nil {
		t.Fatal(err)
	}
	if err := ShiViz(&b, merge(tracetest.Moved(begin))); err != nil {
		t.Fatal(err)
	}
	for words, want := range map[string]int{"holds, token 1": 3, "it was let go": 1, "it left": 2, "lost": 0, "takes the hold over (token 1)": 2} {
		if got := strings.Count(b.String(), words); got != want {
			t.Errorf("%q appears %d times, want %d", words, got, want)
		}
	}
}

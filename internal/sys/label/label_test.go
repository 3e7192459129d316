package label

import (
	"strings"
	"testing"

	"github.com/conchlock/conch/algo"
)

func TestFormat(t *testing.T) {
	for program, want := range map[string]string{
		"worker":   "deploy@web1 (process 4711, worker)",
		"":         "deploy@web1 (process 4711)",
		"a\nb\xff": "deploy@web1 (process 4711, a b?)",
	} {
		if got := format("deploy@web1", 4711, program); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

// A peer refuses a label that is too long, and with it the request.
func TestLongNamesGiveValidLabel(t *testing.T) {
	for n := range 300 {
		got := format("u@"+strings.Repeat("ü", n), 4711, strings.Repeat("€", n))
		if err := algo.CheckText("label", got); err != nil || !strings.Contains(got, "(process 4711") {
			t.Fatalf("%q: %v", got, err)
		}
	}
}

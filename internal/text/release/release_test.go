package release

import (
	"strings"
	"testing"
)

func TestReported(t *testing.T) {
	for text, want := range map[string]string{
		Number:                              Number,
		"1.2.3-rc.1":                        "1.2.3-rc.1",
		"":                                  Earlier,
		"latest":                            "",
		"1.2.3 beta":                        "",
		"1.2.3\n":                           "",
		"1.2.3-\x1b[2J":                     "",
		"1.2.3-" + strings.Repeat("x", 100): "",
	} {
		if got := Reported(text); got != want {
			t.Errorf("Reported(%q) = %q, want %q", text, got, want)
		}
	}
}

package release

import (
	"strings"
	"testing"
)

func TestReported(t *testing.T) {
	for text, want := range map[string]string{
		Number:                              Number,
		"1.2.3-rc.1":                        "1.2.3-rc.1",
		"":                                  "",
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

func TestTooOld(t *testing.T) {
	for text, want := range map[string]bool{
		"": true, "latest": true, "0.9.0": true, "0.14.0": true, "0.14.99": true,
		"0.15.0": false, "0.15.0-rc.1": false, Number: false, "0.100.0": false, "1.0.0": false,
	} {
		if got := TooOld(text); got != want {
			t.Errorf("TooOld(%q) = %v, want %v", text, got, want)
		}
	}
}

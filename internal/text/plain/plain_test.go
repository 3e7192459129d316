package plain

import (
	"strings"
	"testing"
)

func TestText(t *testing.T) {
	t.Parallel()
	utf16 := "\xff\xfe" + strings.Join(strings.Split("a\r\nb", ""), "\x00") + "\x00"
	for file, want := range map[string]string{
		"a\nb":           "a\nb",
		"\ufeffa\nb":     "a\nb",
		utf16:            "a\r\nb",
		"\xff\xfea\x00b": "a\ufffd",
		"a\r\nb\rc":      "a\r\nb\rc",
		"B\xfcro":        "B\xfcro",
	} {
		if got := string(Text([]byte(file))); got != want {
			t.Errorf("%q is read as %q, want %q", file, got, want)
		}
	}
}

func TestCheck(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]int{"": 0, "a\nBüro": 0, "a\nB\xfcro\n": 2, "a\x00": 1} {
		if line, err := Check([]byte(text)); line != want || (err == nil) != (want == 0) {
			t.Errorf("%q: line %d, %v; want line %d", text, line, err, want)
		}
	}
}

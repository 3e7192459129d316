package tomlfile_test

import (
	"strings"
	"testing"

	"github.com/conchlock/conch/internal/text/tomlfile"
)

func TestErrorNamesTheCharacter(t *testing.T) {
	const invisible = "; that character is invisible, so type the line again"
	for text, want := range map[string]string{
		"a =\u00a0\"x\"":         "F:1: unexpected character U+00A0 at start of value" + invisible,
		"a\u00a0= 1":             "F:1: expected '=' after key; found U+00A0" + invisible,
		"a = \"é\"\u200b":        "F:1: expected newline but got U+200B" + invisible,
		"# é\r\na = “x”\r\n":     "F:2: unexpected character U+201C '“' at start of value",
		"\ufeff\nü = 1":          "F:2: invalid character at start of key: U+00FC 'ü'",
		"a = -\u22121":           "F:1: expected digit but got U+2212 '−'",
		`a = "C:\Übung"`:         "F:1: invalid escape character U+00DC 'Ü'",
		"a = \"\"\"\n\\€\"\"\"":  "F:2: invalid escape character U+20AC '€'",
		"a = 1,é":                "F:1: expected newline but got U+002C ','",
		"\"é\" = 1\n\"é\" = 2\n": "F:2: key é is already defined",
		`a = "é`:                 "F:1: unterminated basic string",
	} {
		if _, _, err := tomlfile.Parse("F", []byte(text)); err == nil || err.Error() != want {
			t.Errorf("%q:\n got %v\nwant %s", text, err, want)
		}
	}
}

func FuzzParse(f *testing.F) {
	for _, text := range []string{"a =", "a = [\n", "a = \"\\", "[é", "a = 1\r\n\u00a0"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if _, _, err := tomlfile.Parse("F", []byte(text)); err != nil && !strings.HasPrefix(err.Error(), "F:") {
			t.Errorf("the error names no place: %v", err)
		}
	})
}

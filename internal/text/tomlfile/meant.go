package tomlfile

import (
	"bytes"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode"
)

// misread finds lines that are written as in another kind of file, and says what to write.
var misread = []struct{ line, say string }{
	{"^\\s*```", "this line belongs to the page that the file was copied from: remove it"},
	{`^\s*(;|//)`, "a comment begins with #"},
	{`^\s*\{`, `this is JSON: write one key per line, as in name = "a"`},
	{`^\s*["'\w.-]+\s*:`, `write = after a key, not a colon, as in name = "a"`},
	{`^\s*[\w.-]+\s*=\s*"[^"']*\\[^"']*"`, `write a path with \ in single quotes, as in dir = 'C:\conch'`},
	{`^\s*[\w.-]+\s*=\s*\[\s*[\pL]`, `write each text in quotes, as in voters = ["a", "b"]`},
	{`^\s*[\w.-]+\s*=\s*("[^"]*"|'[^']*'|\w+)\s*,\s*(#.*)?$`, "remove the comma after the value"},
	{`^\s*[\w.-]+\s*=\s*("[^"]*|'[^']*)$`, "the closing quotation mark is missing"},
}

// meant says what to write in a line of a file that cannot be read; "" if
// that is not known. The library names bytes and rules of TOML.
func meant(text []byte, line int) string {
	lines := bytes.Split(text, []byte("\n"))
	if line < 1 || line > len(lines) {
		return ""
	}
	at := strings.TrimSuffix(string(lines[line-1]), "\r")
	for _, r := range at {
		switch {
		case strings.ContainsRune("\u201c\u201d\u201e\u2018\u2019\u00ab\u00bb", r):
			return fmt.Sprintf("%c is not a valid quotation mark here (%U): write \"", r, r)
		case r > unicode.MaxASCII && !unicode.IsGraphic(r), r != ' ' && unicode.Is(unicode.Zs, r):
			return fmt.Sprintf("there is a character that looks like a space or is invisible (%U): remove it, or write a space", r)
		}
	}
	for _, m := range misread {
		if regexp.MustCompile(m.line).MatchString(at) {
			return m.say
		}
	}
	// The value of a key may be a text without quotes: it has a letter or a colon.
	match := regexp.MustCompile(`^\s*([\w.-]+)\s*=\s*([^"'\[{#]*[\pL:][^"'\[{#]*)`).FindStringSubmatch(at)
	if match == nil {
		return ""
	}
	key, value := match[1], strings.TrimSpace(match[2])
	if slices.Contains([]string{"yes", "no", "on", "off", "true", "false"}, strings.ToLower(value)) {
		return fmt.Sprintf("%s: write true or false, in lower case", key)
	}
	return fmt.Sprintf("write the text in quotes, as in %s = %q", key, value)
}

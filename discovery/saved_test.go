package discovery_test

import (
	"strings"
	"testing"

	"github.com/conchlock/conch/discovery"
)

// Who writes a peers file like another kind of file, or copies an address from a text,
// hears what to write.
func TestPeersFileAsPeopleWriteIt(t *testing.T) {
	for text, want := range map[string]string{
		"10.0.0.1 a":                 "F:1: 10.0.0.1 a: the name comes first, then HOST:PORT",
		"10.0.0.1:7400 a":            "F:1: 10.0.0.1:7400 a: the name comes first, then HOST:PORT",
		"a 10.0.0.1:7400\n; b":       "F:2: a comment begins with #",
		"a: 10.0.0.1:7400":           "F:1: there is no colon after the name: write a HOST:PORT",
		"a fd00:9::4:7400":           `needs brackets: write [fd00:9::4]:7400 if 7400 is the port`,
		"a fd00:9::4:17400":          `needs brackets: write [fd00:9::4]:17400`,
		"a 2001:db8::1":              `has no port: write [2001:db8::1]:7400`,
		`"a" "10.0.0.1:7400"`:        `F:1: write the name and the address without quotes`,
		"```\na 10.0.0.1:7400\n```":  "F:1: this line belongs to the page that the file was copied from: remove it",
		"# B\xfcro\na 10.0.0.1:7400": "F:1: not UTF-8 text; save the file as UTF-8",
		`a "10.0.0.1:7400"`:          `'"' (U+0022) is not allowed in an address`,
		"a \u201c10.0.0.1:7400":      `(U+201C) is not allowed in an address`,
		"a \u200b10.0.0.1:7400":      `(U+200B) is not allowed in an address`,
		"a root@10.0.0.1:7400":       `'@' (U+0040) is not allowed in an address`,
		"a 10.0.0.1/8:7400":          `'/' (U+002F) is not allowed in an address`,
		"a 10.0.0.256:7400":          `10.0.0.256 is not an IP address`,
		"a 10.0.0.1:7400 # b\nb c":   `F:2: peer b: address "c": write HOST:PORT`,
	} {
		if _, err := discovery.Parse("F", []byte(text)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v\nwant %s", text, err, want)
		}
	}
	for _, text := range []string{"# peers\ra 127.0.0.1:1\r", "a 127.0.0.1:1 # first\rb 127.0.0.1:2\r"} {
		if peers, err := discovery.Parse("F", []byte(text)); err == nil {
			t.Errorf("%q, whose lines end with carriage returns, is read as %v", text, peers)
		}
	}
	utf16 := "\xff\xfe" + strings.Join(strings.Split("a 127.0.0.1:1\r\n", ""), "\x00") + "\x00"
	if peers, err := discovery.Parse("F", []byte(utf16)); err != nil || peers["a"] != "127.0.0.1:1" {
		t.Errorf("UTF-16: %v, %v", peers, err)
	}
}

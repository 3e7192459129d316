package peer

import (
	"fmt"
	"strings"
	"testing"

	"github.com/conchlock/conch/cmd/conch/exit"
)

// below is the end of a configuration: its table of peers.
const below = "\n[peers]\na = \"127.0.0.1:1\"\nb = \"127.0.0.1:2\"\n"

// What people and their editors write in a configuration file works, or the error names the line or the key.
func TestConfigAsPeopleSaveIt(t *testing.T) {
	t.Parallel()
	checkAll(t, []checked{
		{"UTF-16", "\xff\xfe" + strings.Join(strings.Split(strings.ReplaceAll(right, "\n", "\r\n"), ""), "\x00") + "\x00", "", "F is correct: peer a of cluster conch"},
		{"carriage returns only", strings.ReplaceAll(right, "\n", "\r"), "", "F:1: the line has a carriage return in its middle: save the file with LF or CRLF as its line ending"},
		{"a code page of Windows", right + "# B\xfcro\n", "", "F:5: not UTF-8 text; save the file as UTF-8"},
		{"a path of Windows with a tab", "dir = \"C:\\temp\"\n" + right, "", "F: dir: \"C:\\temp\" contains a control character; write a path with \\ in single quotes, as in 'C:\\conch'"},
		{"a key below the peers", "name = \"a\"" + below + "serve = \"127.0.0.1:9\"\n", "", "F: peers: serve is a setting, not a peer: write it above [peers]"},
		{"a peer that is called like a key", "name = \"a\"\nvoters = [\"a\", \"b\", \"serve\"]" + below + "serve = \"127.0.0.1:9\"\n", "", "F is correct: peer a of cluster conch"},
	})
}

func TestConfigThatIsNoTOML(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		name, text string
		line       int
	}{
		{"carriage returns only", strings.ReplaceAll("# peers\n"+right, "\n", "\r"), 1},
		{"copied from a page", "```toml\n" + right + "```\n", 1},
		{"a text without quotes", "name = a" + below, 1},
		{"a comment of an ini file", "name = \"a\"\n; peers" + below, 2},
		{"JSON", "{\"name\": \"a\"}\n", 1},
		{"YAML", "name: a" + below, 1},
		{"YAML below the peers", "name = \"a\"\n[peers]\na: 127.0.0.1:1\n", 3},
		{"a path of Windows", "name = \"a\"\r\ndir = \"C:\\conch\"\r\n", 2},
		{"a list without quotes", "name = \"a\"\nvoters = [a, b]" + below, 2},
		{"a comma", "name = \"a\", # this one" + below, 1},
		{"an open text", "name = \"a" + below, 1},
		{"curly quotes", "name = \u201ca\u201d" + below, 1},
		{"a no-break space", "\u00a0name = \"a\"" + below, 1},
		{"yes", "name = \"a\"\ntrace = yes" + below, 2},
		{"a duration without quotes", "name = \"a\"\nttl = 5s\n", 2},
		{"an address without quotes", "listen = 10.0.0.1:7400 # here\n", 1},
	} {
		path := writeConfig(t, tt.text)
		code, _, stderr := runConch(t, "config", "check", path)
		if place := fmt.Sprintf("conch: %s:%d: ", path, tt.line); code != exit.Misused || !strings.HasPrefix(stderr, place) {
			t.Errorf("%s: exit %d, stderr %q; want it to begin with %q", tt.name, code, stderr, place)
		}
	}
}

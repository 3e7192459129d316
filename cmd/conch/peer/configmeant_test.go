package peer

import (
	"strings"
	"testing"
)

// What people and their editors write in a configuration file works, or the answer says
// what to write instead.
func TestConfigAsPeopleSaveIt(t *testing.T) {
	t.Parallel()
	const below = "\n[peers]\na = \"127.0.0.1:1\"\nb = \"127.0.0.1:2\"\n"
	checkAll(t, []checked{
		{"UTF-16", "\xff\xfe" + strings.Join(strings.Split(strings.ReplaceAll(right, "\n", "\r\n"), ""), "\x00") + "\x00", "", "F is correct: peer a of cluster conch"},
		{"carriage returns only", strings.ReplaceAll("# peers\n"+right, "\n", "\r"), "", "F is correct: peer a of cluster conch"},
		{"a code page of Windows", right + "# B\xfcro\n", "", "F:5: not UTF-8 text; save the file as UTF-8"},
		{"copied from a page", "```toml\n" + right + "```\n", "", "F:1: this line belongs to the page that the file was copied from: remove it"},
		{"a text without quotes", "name = a" + below, "", "F:1: write the text in quotes, as in name = \"a\""},
		{"a comment of an ini file", "name = \"a\"\n; peers" + below, "", "F:2: a comment begins with #"},
		{"JSON", "{\"name\": \"a\"}\n", "", "F:1: this is JSON: write one key per line, as in name = \"a\""},
		{"YAML", "name: a" + below, "", "F:1: write = after a key, not a colon, as in name = \"a\""},
		{"YAML below the peers", "name = \"a\"\n[peers]\na: 127.0.0.1:1\n", "", "F:3: write = after a key, not a colon, as in name = \"a\""},
		{"a path of Windows", "name = \"a\"\r\ndir = \"C:\\conch\"\r\n", "", "F:2: write a path with \\ in single quotes, as in dir = 'C:\\conch'"},
		{"a path of Windows with a tab", "dir = \"C:\\temp\"\n" + right, "", "F:1: dir: \"C:\\temp\" contains a control character; write a path with \\ in single quotes, as in 'C:\\conch'"},
		{"a list without quotes", "name = \"a\"\nvoters = [a, b]" + below, "", "F:2: write each text in quotes, as in voters = [\"a\", \"b\"]"},
		{"a comma", "name = \"a\", # this one" + below, "", "F:1: remove the comma after the value"},
		{"an open text", "name = \"a" + below, "", "F:1: the closing quotation mark is missing"},
		{"yes", "name = \"a\"\ntrace = yes" + below, "", "F:2: trace: write true or false, in lower case"},
		{"curly quotes", "name = \u201ca\u201d" + below, "", "F:1: \u201c is not a valid quotation mark here (U+201C): write \""},
		{"a no-break space", "\u00a0name = \"a\"" + below, "", "F:1: there is a character that looks like a space or is invisible (U+00A0): remove it, or write a space"},
		{"a key below the peers", "name = \"a\"" + below + "serve = \"127.0.0.1:9\"\n", "", "F:5: peers: serve is a setting, not a peer: write it above [peers]"},
		{"a peer that is called like a key", "name = \"a\"\nvoters = [\"a\", \"b\", \"serve\"]" + below + "serve = \"127.0.0.1:9\"\n", "", "F is correct: peer a of cluster conch"},
	})
}

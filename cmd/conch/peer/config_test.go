package peer

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/internal/testkit/system"
	"github.com/conchlock/conch/internal/text/tomlfile"
)

// writeConfig writes a configuration file.
func writeConfig(t *testing.T, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "conch.toml")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// placed puts the path of a file where a text has F.
func placed(text, path string) string {
	return strings.NewReplacer("F:", path+":", "F is", path+" is").Replace(text)
}

// right is a configuration with nothing wrong.
const right = "name = \"a\"\n[peers]\na = \"127.0.0.1:1\"\nb = \"127.0.0.1:2\"\n"

// checked is a configuration file, and what conch config check says of it.
type checked struct {
	name, text string
	args       string
	want       string // all that is said; F is the file
}

func TestConfigCheck(t *testing.T) {
	t.Parallel()
	checkAll(t, []checked{
		{"right", right, "", "F is correct: peer a of cluster conch"},
		{"a byte order mark", "\ufeff" + right, "", "F is correct: peer a of cluster conch"},
		{"the command line wins", "ttl = \"1ms\"\ncluster = \"x\"\n" + right, "--ttl 1s --name b --cluster y", "F is correct: peer b of cluster y"},
		{"and completes", "[peers]\na = \"127.0.0.1:1\"\n", "--name a", "F is correct: peer a of cluster conch"},
		{"a comma in a number", "drift = 1,5\n", "", "F:1: expected newline but got U+002C ','"},
		{"twice", "name = \"a\"\n\nname = \"b\"\n", "", "F:3: key name is already defined"},
		{"encoding", "name = \"a\xff\"\n", "", "F:1: not UTF-8 text; save the file as UTF-8"},
		{"empty", "", "", "F: the peers are missing: run conch init or conch join first, or write [peers] and then one peer per line, as in a = \"10.0.0.1:7400\""},
		{"no name", "peer = [\"a=127.0.0.1:1\"]\n", "", "F: name is missing: write the name of this peer, as in name = \"a\""},
		{"no peers", "name = \"a\"\n", "", "F: the peers are missing: run conch init or conch join first, or write [peers] and then one peer per line, as in a = \"10.0.0.1:7400\""},
		{"all at once",
			"namme = \"a\"\nttl = \"1ms\"\nvoters = \"a\"\ndrift = 1.5\ntrace = \"yes\"\n[peers]\na = \"127.0.0.1\"\nB = 7\n[tls]\nkey = 1\n", "--name a",
			"F: namme: there is no such key; did you mean name?\n" +
				"F: ttl: 1ms is too short, the minimum is 100ms\n" +
				"F: voters: write a list of strings, as in [\"a\", \"b\"]\n" +
				"F: drift: write a whole number, without quotes\n" +
				"F: trace: write true or false, without quotes\n" +
				"F: peers: peer a: address \"127.0.0.1\": write HOST:PORT\n" +
				"F: peers: B: write the address in quotes, as in \"10.0.0.1:7400\"; a name with dots needs quotes, too\n" +
				"F: tls: there is no such key; did you mean ttl?"},
		{"how keys are spelled", "peers_file = \"x\"\nwhatever-this-is = 1\nconfig = \"x\"\n" + right, "",
			"F: peers_file: there is no such key; did you mean peers-file?\n" +
				"F: whatever-this-is: there is no such key; conch config print shows all\n" +
				"F: config: it can only be given on the command line"},
		{"values", "ttl = \"soon\"\nseed = -1\nlisten = \"here\"\nlog-level = \"loud\"\nsocket-mode = \"0777\"\nkeyring = \"k\"\n" + right, "",
			"F: ttl: \"soon\": write a duration in quotes, such as \"5s\", or a number of seconds\n" +
				"F: seed: \"-1\": write a whole number that is not negative, without quotes\n" +
				"F: listen: address \"here\": write HOST:PORT or :PORT\n" +
				"F: log-level \"loud\": use info, warn, error, or off\n" +
				"F: socket-mode: 0777: use 0600, 0660 or 0666\n" +
				"F: keyring goes with --join or --serf-addr"},
		{"peers exclude each other", "peers-file = \"x\"\n" + right, "",
			"F: peers-file cannot be combined with peer: use only one"},
		{"peers twice", "peer = [\"a=127.0.0.1:1\"]\n" + right, "", "F: peers: the key peer also lists the peers: remove one of the two"},
		{"peers by flag", right, "--peer a=127.0.0.1:7 --peer c=127.0.0.1:8 --voters c", "F is correct: peer a of cluster conch"},
		{"peers as an inline table", "name = \"a\"\npeers = {a = \"127.0.0.1:1\", \"b.c\" = \"127.0.0.1:1\"}\n", "", "F: peer \"b.c=127.0.0.1:1\": peers a and b.c have the same address 127.0.0.1:1"},
		{"no table of peers", "name = \"a\"\npeers = \"peers.txt\"\n", "", "F: peers: write a table, as in [peers] and then a = \"10.0.0.1:7400\""},
		{"an empty table of peers", "name = \"a\"\n[peers]\n", "", "F: peers: no peers; write one per line, as in a = \"10.0.0.1:7400\""},
		{"one is not among the peers", strings.Replace(right, `"a"`, `"c"`, 1), "", "F: name: c is not among the peers (a, b)"},
		{"voters", "voters = [\"a\", \"c\"]\n" + right, "", "F: voters: \"c\" is not among the peers (a, b)"},
		{"a peers file that is not there", "name = \"a\"\npeers-file = \"nowhere\"\n", "", "F: peers-file: peers file: " + system.StatError("nowhere")},
		{"gossip", "name = \"d\"\njoin = [\"10.0.0.1:7946\"]\nvoters = [\"a\", \"b\", \"c\"]\nnetwork = \"wan\"\nplain-text = true\n", "", "F is correct: peer d of cluster conch"},
		{"gossip without voters", "name = \"d\"\njoin = [\"10.0.0.1:7946\"]\nnetwork = \"mars\"\n", "", "F: join needs --voters a,b,c: the peers whose votes count, the same at every peer\n" +
			"F: network \"mars\": write lan, wan or loopback"},
	})
}

// What is wrong is looked for at its place, and nowhere else.
func TestConfigCheckPlaces(t *testing.T) {
	t.Parallel()
	checkAll(t, []checked{
		{"a negative ttl", "ttl = \"-5s\"\n" + right, "", "F: ttl: -5s is too short, the minimum is 100ms"},
		{"pairs", "log-level = \"loud\"\nlog-format = \"xml\"\nadmin = \"here\"\nadmin-locks = -1\n" + right, "",
			"F: log-level \"loud\": use info, warn, error, or off\n" +
				"F: log-format \"xml\": use text or json\n" +
				"F: admin: address \"here\": write HOST:PORT, as in 127.0.0.1:7430; port 0 takes a free one\n" +
				"F: admin-locks: -1 is negative"},
		{"an empty list of peers", "name = \"a\"\npeer = []\n", "", "F: peer: name at least one, including this one, as in a=10.0.0.1:7400"},
		{"an empty peers file", "name = \"a\"\npeers-file = \"\"\n", "", "F: peers-file: name the file"},
		{"peers as an inline table of several lines", "name = \"a\"\npeers = {a = \"127.0.0.1:1\",\n\n  b = 7,\n}\n", "", "F: peers: b: write the address in quotes, as in \"10.0.0.1:7400\"; a name with dots needs quotes, too"},
		{"a key that looks like a name in a table", "\"peers.b\" = 1\n[peers]\na = \"127.0.0.1:1\"\nb = 7\n", "--name a", "F: peers.b: there is no such key; did you mean peers?\n" +
			"F: peers: b: write the address in quotes, as in \"10.0.0.1:7400\"; a name with dots needs quotes, too"},
	})
}

// checkAll checks files.
func checkAll(t *testing.T, tests []checked) {
	t.Helper()
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			path := writeConfig(t, tt.text)
			code, stdout, stderr := runConch(t, append([]string{"config", "check", path}, strings.Fields(tt.args)...)...)
			want := placed(tt.want, path)
			if strings.HasPrefix(tt.want, "F is correct") {
				if code != 0 || stdout != want+"\n" || stderr != "" {
					t.Errorf("exit %d, stdout %q, stderr %q; want %q", code, stdout, stderr, want)
				}
				return
			}
			want = "conch: " + want + "\nTry 'conch config check --help'.\n"
			if code != exit.Misused || stdout != "" || !slices.Equal(sortedErrors(stderr), sortedErrors(want)) {
				t.Errorf("exit %d, stdout %q, stderr:\n%s\nwant:\n%s", code, stdout, stderr, want)
			}
		})
	}
}

// sortedErrors returns the lines of a message with several errors, whose order does not matter.
func sortedErrors(message string) []string {
	return slices.Sorted(strings.Lines(strings.TrimPrefix(message, "conch: ")))
}

func TestConfigOfPeer(t *testing.T) {
	t.Parallel()
	const peers = "name = \"a\"\n[peers]\na = \"127.0.0.1:1\"\n"
	for _, tt := range []struct {
		text, args string
		code       int
		want       string
	}{
		{"nme = \"a\"\n" + peers, "", exit.Misused, "F: nme: there is no such key"},
		{"ttl = \"1ms\"\n" + peers, "", exit.Misused, "F: ttl: 1ms is too short, the minimum is 100ms"},
		{"ttl = \"1s\"\n" + peers, "--ttl 1ms", exit.Misused, "conch: --ttl: 1ms is too short, the minimum is 100ms"},
		{"voters = [\"b\"]\n" + peers, "", exit.Misused, "F: voters: \"b\" is not among the peers (a)"},
		{"cluster = \"" + strings.Repeat("x", 201) + "\"\n" + peers, "", exit.Misused, "F: cluster: it has 201 bytes"},
		{"voters = [\"b\"]\n" + peers, "--voters c", exit.Misused, "conch: --voters: \"c\" is not among the peers (a)"},
		{"voters = [\"b\"]\n" + peers, "--name b", exit.Misused, "conch: --name: b is not among the peers (a)"},
		{"", "--name a", exit.Misused, "F: the peers are missing: "},
		{"dir = \"/dev/null\"\n" + peers, "", exit.False, "F: dir: directory for the peer's state: "},
		{peers, "--dir /dev/null", exit.False, "conch: --dir: directory for the peer's state: "},
		{peers, "--join 127.0.0.1:1 --voters a", exit.Misused, "conch: --join cannot be combined with --peer or --peers-file"},
	} {
		if system.Windows && strings.Contains(tt.text+tt.args, "/dev/null") { // It would be an ordinary directory.
			continue
		}
		path := writeConfig(t, tt.text)
		code, stdout, stderr := runConch(t, append([]string{"peer", "--config", path}, strings.Fields(tt.args)...)...)
		if want := placed(tt.want, path); code != tt.code || !strings.Contains(stderr, want) || stdout != "" {
			t.Errorf("%q %s: exit %d, stdout %q, stderr %q; want exit %d, %q", tt.text, tt.args, code, stdout, stderr, tt.code, want)
		}
	}
	dir := t.TempDir()
	large := writeConfig(t, strings.Repeat("#", tomlfile.MaxSize+1))
	badUsage(t, []badUse{
		{"peer --config nowhere.toml", exit.Misused, "--config: open nowhere.toml: " + system.NoFile()},
		{"peer --config " + dir, exit.Misused, "is a directory"},
		{"peer --config " + large, exit.Misused, "is it the right file?"},
		{"config", exit.Misused, "conch config check FILE"},
		{"config fly", exit.Misused, "unknown command"},
		{"config check", exit.Misused, "name the configuration file: conch config check FILE"},
		{"config check nowhere.toml", exit.Misused, "nowhere.toml: " + system.NoFile()},
		{"config check x --config y", exit.Misused, "--config: give only the file"},
		{"config print x", exit.Misused, "unexpected argument"},
	})
}

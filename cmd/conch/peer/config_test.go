package peer

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/spf13/pflag"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/internal/plain"
	"github.com/conchlock/conch/internal/tomlfile"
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

// another is a value for a flag of this kind that is not its default: as on the
// command line, and as in a file.
func another(t *testing.T, flag *pflag.Flag) (arg, inFile string) {
	switch kind := flag.Value.Type(); kind {
	case "string":
		return "x y=#", `"x y=#"`
	case "duration":
		return "1m30s", `"90s"`
	case "bool":
		return "true", "true"
	case "int", "int64", "uint64":
		return "12345", "12_345"
	case "stringArray", "stringSlice":
		return "x", `["x"]`
	default:
		t.Fatalf("--%s is a %s: say how such a flag is written in a file", flag.Name, kind)
		return "", ""
	}
}

// Every flag of conch peer has its key, which does the same.
func TestConfigKeys(t *testing.T) {
	t.Parallel()
	names := 0
	command(new(Options)).Flags().VisitAll(func(flag *pflag.Flag) {
		arg, inFile := another(t, flag)
		given, read := command(new(Options)).Flags(), command(new(Options)).Flags()
		c := config{path: "f"}
		wrong := c.parse(fmt.Appendf(nil, "%s = %s\n", flag.Name, inFile), read)
		if notInFile(flag.Name) {
			if len(wrong) != 1 || !strings.Contains(wrong[0].Error(), "f:1: "+flag.Name+": it can only be given on the command line") {
				t.Errorf("%s: %v", flag.Name, wrong)
			}
			return
		}
		names++
		if err := given.Set(flag.Name, arg); err != nil {
			t.Fatal(err)
		}
		want, got := given.Lookup(flag.Name), read.Lookup(flag.Name)
		if len(wrong) > 0 || got.Value.String() != want.Value.String() || !got.Changed || got.Value.String() == got.DefValue {
			t.Errorf("%s = %s in a file: %v, errors %v; on the command line: %v", flag.Name, inFile, got.Value, wrong, want.Value)
		}
		if len(c.lines) != 1 || c.lines[flag.Name] != 1 {
			t.Errorf("%s is in lines %v", flag.Name, c.lines)
		}
		if wrong := c.parse([]byte(flag.Name+" = 2020-01-02\n"), command(new(Options)).Flags()); len(wrong) != 1 || !strings.HasPrefix(wrong[0].Error(), "f:1: "+flag.Name+": write ") {
			t.Errorf("a date as %s: %v", flag.Name, wrong)
		}
	})
	if names < 20 {
		t.Errorf("only %d flags were tried", names)
	}
}

// What conch config print prints has all keys, and is right when it is put in force.
func TestConfigPrint(t *testing.T) {
	t.Parallel()
	code, printed, stderr := runConch(t, "config", "print")
	if code != 0 || stderr != "" {
		t.Fatalf("exit %d, %s", code, stderr)
	}
	none := config{path: "printed"}
	if wrong := none.parse([]byte(printed), command(new(Options)).Flags()); len(wrong) > 0 || len(none.lines) > 0 {
		t.Errorf("as it is printed: %v, errors %v", none.lines, wrong)
	}
	key := regexp.MustCompile(`(?m)^# ([a-z-]+ = |\[peers\])`)
	inForce := key.ReplaceAllString(printed, "$1")
	inForce = strings.Replace(inForce, "peer = []\n", "", 1) // [peers] says so
	var o Options
	cmd := command(&o)
	all := config{path: "printed"}
	if wrong := all.parse([]byte(inForce), cmd.Flags()); len(wrong) > 0 {
		t.Errorf("in force: %v\n%s", wrong, inForce)
	}
	cmd.Flags().VisitAll(func(flag *pflag.Flag) {
		if !notInFile(flag.Name) && all.lines[flag.Name] == 0 {
			t.Errorf("there is no %s", flag.Name)
		}
	})
	o.Name, o.section.every = "a", 1 // defaults go with everything else, but not with each other
	if err := o.check(cmd); err != nil {
		t.Errorf("the defaults are wrong: %v", err)
	}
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
		{"syntax", "name = \"a\"\nttl = 5s\n", "", "F:2: write the text in quotes, as in ttl = \"5s\""},
		{"an address without quotes", "listen = 10.0.0.1:7400 # here\n", "", "F:1: write the text in quotes, as in listen = \"10.0.0.1:7400\""},
		{"a comma in a number", "drift = 1,5\n", "", "F:1: expected newline but got U+002C ','"},
		{"twice", "name = \"a\"\n\nname = \"b\"\n", "", "F:3: key name is already defined"},
		{"encoding", "name = \"a\xff\"\n", "", "F:1: not UTF-8 text; save the file as UTF-8"},
		{"empty", "", "", "F: the peers are missing: run conch init or conch join first, or write [peers] and then one peer per line, as in a = \"10.0.0.1:7400\""},
		{"no name", "peer = [\"a=127.0.0.1:1\"]\n", "", "F: name is missing: write the name of this peer, as in name = \"a\""},
		{"no peers", "name = \"a\"\n", "", "F: the peers are missing: run conch init or conch join first, or write [peers] and then one peer per line, as in a = \"10.0.0.1:7400\""},
		{"all at once",
			"nmae = \"a\"\nttl = \"1ms\"\nvoters = \"a\"\ndrift = 1.5\ntrace = \"yes\"\n[peers]\na = \"127.0.0.1\"\nB = 7\n[tls]\nkey = 1\n", "--name a",
			"F:1: nmae: there is no such key; did you mean name?\n" +
				"F:2: ttl 1ms: the minimum is 100ms\n" +
				"F:3: voters: write a list of strings, as in [\"a\", \"b\"]\n" +
				"F:4: drift: write a whole number, without quotes\n" +
				"F:5: trace: write true or false, without quotes\n" +
				"F:7: peers: peer a: address \"127.0.0.1\": write HOST:PORT\n" +
				"F:8: peers: B: write the address in quotes, as in \"10.0.0.1:7400\"; a name with dots needs quotes, too\n" +
				"F:9: tls: there is no such key; did you mean ttl?"},
		{"how keys are spelled", "peers_file = \"x\"\nwhatever-this-is = 1\nconfig = \"x\"\n" + right, "",
			"F:1: peers_file: there is no such key; did you mean peers-file?\n" +
				"F:2: whatever-this-is: there is no such key; conch config print shows all\n" +
				"F:3: config: it can only be given on the command line"},
		{"values", "ttl = \"soon\"\nseed = -1\nlisten = \"here\"\nlog-level = \"loud\"\nsocket-mode = \"0777\"\nkeyring = \"k\"\n" + right, "",
			"F:1: ttl: \"soon\": write a duration in quotes, such as \"5s\", or a number of seconds\n" +
				"F:2: seed: \"-1\": write a whole number that is not negative, without quotes\n" +
				"F:3: listen \"here\": write HOST:PORT\n" +
				"F:4: log-level \"loud\": use info, warn, error, or off\n" +
				"F:5: socket-mode: \"0777\": use 0600, 0660 or 0666\n" +
				"F:6: keyring goes with --join or --serf-addr"},
		{"peers exclude each other", "peers-file = \"x\"\n" + right, "",
			"F:1: peers-file cannot be combined with peer: use only one\n" +
				"F:1: peers-file: peers file: stat x: no such file or directory"},
		{"peers twice", "peer = [\"a=127.0.0.1:1\"]\n" + right, "", "F:3: peers: peer in line 1 also lists the peers: remove one of the two"},
		{"peers by flag", right, "--peer a=127.0.0.1:7 --peer c=127.0.0.1:8 --voters c", "F is correct: peer a of cluster conch"},
		{"peers as an inline table", "name = \"a\"\npeers = {a = \"127.0.0.1:1\", \"b.c\" = \"127.0.0.1:1\"}\n", "", "F:2: peer \"b.c=127.0.0.1:1\": peers a and b.c have the same address 127.0.0.1:1"},
		{"no table of peers", "name = \"a\"\npeers = \"peers.txt\"\n", "", "F:2: peers: write a table, as in [peers] and then a = \"10.0.0.1:7400\""},
		{"an empty table of peers", "name = \"a\"\n[peers]\n", "", "F:2: peers: no peers; write one per line, as in a = \"10.0.0.1:7400\""},
		{"one is not among the peers", strings.Replace(right, `"a"`, `"c"`, 1), "", "F:1: name: c is not among the peers (a, b)"},
		{"voters", "voters = [\"a\", \"c\"]\n" + right, "", "F:1: voters: \"c\" is not among the peers (a, b)"},
		{"a peers file that is not there", "name = \"a\"\npeers-file = \"nowhere\"\n", "", "F:2: peers-file: peers file: stat nowhere: no such file or directory"},
		{"gossip", "name = \"d\"\njoin = [\"10.0.0.1:7946\"]\nvoters = [\"a\", \"b\", \"c\"]\nnetwork = \"wan\"\n", "", "F is correct: peer d of cluster conch"},
		{"gossip without voters", "name = \"d\"\njoin = [\"10.0.0.1:7946\"]\nnetwork = \"mars\"\n", "", "F:2: join needs --voters a,b,c: the peers whose votes count, the same at every peer\n" +
			"F:3: network \"mars\": write lan, wan or loopback"},
	})
}

// What is wrong is looked for at its place, and nowhere else.
func TestConfigCheckPlaces(t *testing.T) {
	t.Parallel()
	checkAll(t, []checked{
		{"a negative ttl", "ttl = \"-5s\"\n" + right, "", "F:1: ttl -5s: the minimum is 100ms"},
		{"pairs", "log-level = \"loud\"\nlog-format = \"xml\"\nadmin = \"here\"\nadmin-locks = -1\n" + right, "",
			"F:1: log-level \"loud\": use info, warn, error, or off\n" +
				"F:2: log-format \"xml\": use text or json\n" +
				"F:3: admin \"here\": write HOST:PORT, as in 127.0.0.1:7430; port 0 takes a free one\n" +
				"F:4: admin-locks -1: it cannot be negative"},
		{"an empty list of peers", "name = \"a\"\npeer = []\n", "", "F:2: peer: name at least one, including this one, as in a=10.0.0.1:7400"},
		{"an empty peers file", "name = \"a\"\npeers-file = \"\"\n", "", "F:2: peers-file: name the file"},
		{"peers as an inline table of several lines", "name = \"a\"\npeers = {a = \"127.0.0.1:1\",\n\n  b = 7,\n}\n", "", "F:4: peers: b: write the address in quotes, as in \"10.0.0.1:7400\"; a name with dots needs quotes, too"},
		{"a key that looks like a name in a table", "\"peers.b\" = 1\n[peers]\na = \"127.0.0.1:1\"\nb = 7\n", "--name a", "F:1: peers.b: there is no such key; did you mean peers?\n" +
			"F:4: peers: b: write the address in quotes, as in \"10.0.0.1:7400\"; a name with dots needs quotes, too"},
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
			if code != exit.Misused || stdout != "" || stderr != want {
				t.Errorf("exit %d, stdout %q, stderr:\n%s\nwant:\n%s", code, stdout, stderr, want)
			}
		})
	}
}

func TestConfigOfPeer(t *testing.T) {
	t.Parallel()
	const peers = "name = \"a\"\n[peers]\na = \"127.0.0.1:1\"\n"
	for _, tt := range []struct {
		text, args string
		code       int
		want       string
	}{
		{"nme = \"a\"\n" + peers, "", exit.Misused, "F:1: nme: there is no such key"},
		{"ttl = \"1ms\"\n" + peers, "", exit.Misused, "F:1: ttl 1ms: the minimum is 100ms"},
		{"ttl = \"1s\"\n" + peers, "--ttl 1ms", exit.Misused, "conch: --ttl 1ms: the minimum is 100ms"},
		{"voters = [\"b\"]\n" + peers, "", exit.Misused, "F:1: voters: \"b\" is not among the peers (a)"},
		{"cluster = \"" + strings.Repeat("x", 201) + "\"\n" + peers, "", exit.Misused, "F:1: cluster: it has 201 bytes"},
		{"voters = [\"b\"]\n" + peers, "--voters c", exit.Misused, "conch: --voters: \"c\" is not among the peers (a)"},
		{"voters = [\"b\"]\n" + peers, "--name b", exit.Misused, "conch: --name: b is not among the peers (a)"},
		{"", "--name a", exit.Misused, "F: the peers are missing: "},
		{"dir = \"/dev/null\"\n" + peers, "", exit.False, "F:1: dir: directory for the peer's state: "},
		{peers, "--dir /dev/null", exit.False, "conch: --dir: directory for the peer's state: "},
		{peers, "--join 127.0.0.1:1 --voters a", exit.Misused, "F:2: peer cannot be combined with --join"},
	} {
		path := writeConfig(t, tt.text)
		code, stdout, stderr := runConch(t, append([]string{"peer", "--config", path}, strings.Fields(tt.args)...)...)
		if want := placed(tt.want, path); code != tt.code || !strings.Contains(stderr, want) || stdout != "" {
			t.Errorf("%q %s: exit %d, stdout %q, stderr %q; want exit %d, %q", tt.text, tt.args, code, stdout, stderr, tt.code, want)
		}
	}
	dir := t.TempDir()
	large := writeConfig(t, strings.Repeat("#", tomlfile.MaxSize+1))
	badUsage(t, []badUse{
		{"peer --config nowhere.toml", exit.Misused, "--config: open nowhere.toml: no such file"},
		{"peer --config " + dir, exit.Misused, "is a directory"},
		{"peer --config " + large, exit.Misused, "is it the right file?"},
		{"config", exit.Misused, "conch config check FILE"},
		{"config fly", exit.Misused, "unknown command"},
		{"config check", exit.Misused, "name the configuration file: conch config check FILE"},
		{"config check nowhere.toml", exit.Misused, "nowhere.toml: no such file"},
		{"config check x --config y", exit.Misused, "--config: give only the file"},
		{"config print x", exit.Misused, "unexpected argument"},
	})
}

// Each field that the library may find wrong has a flag by which it is named.
func TestFlagOf(t *testing.T) {
	t.Parallel()
	o := Options{Config: conch.Config{Listen: "127.0.0.1:0"}}
	flags := command(new(Options)).Flags()
	for _, field := range []string{"Name", "Voters", "Listen", "Advertise", "Cluster", "Algorithm", "TTL", "Dir", "TraceDir", "Tuning.Linger", "Tuning.Drift"} {
		if flag := o.flagOf(field); flags.Lookup(flag) == nil {
			t.Errorf("there is no --%s for %s", flag, field)
		}
	}
}

// To look for the places of keys takes no longer for each of many: else this would take
// hours.
func TestPlacesOfMany(t *testing.T) {
	t.Parallel()
	var keys strings.Builder
	for i := range 300_000 {
		fmt.Fprintf(&keys, "k%d=1\n", i)
	}
	for name, text := range map[string]string{"keys": keys.String(), "dots": "a" + strings.Repeat(".a", 500_000) + "=1\n"} {
		at := placesIn([]byte(text))
		if want := strings.Count(text, "\n"); len(at.keys) != want || name == "keys" && at.keys["k299999"] != want {
			t.Errorf("%s: %d keys, the last in line %d", name, len(at.keys), at.keys["k299999"])
		}
	}
}

// FuzzConfig holds that no text makes a peer panic, that errors name a place in it, and
// that each error is about something of the file.
func FuzzConfig(f *testing.F) {
	var printed bytes.Buffer
	if err := printConfig(&printed, command(new(Options)).Flags()); err != nil {
		f.Fatal(err)
	}
	f.Add(printed.Bytes())
	f.Add([]byte("name = \"a\"\nttl = \"1ms\"\nvoters = [\"a\", 1]\n[peers]\na = \"10.0.0.1:7400\"\n\"b.c\" = 1\n"))
	f.Add([]byte("peers = {a = \"x\"}\npeer.a.b = [[1, 2.0]]\n[[join]]\n"))
	f.Add([]byte("ttl = \"1s\"\r0"))
	f.Fuzz(func(t *testing.T, text []byte) {
		var o Options
		cmd := command(&o)
		cmd.SetErr(&bytes.Buffer{})
		o.config.path = "f"
		lines := bytes.Count(plain.Text(text), []byte("\n")) + 1
		wrong := o.config.parse(text, cmd.Flags())
		if len(wrong) == 0 {
			wrong = single(o.config.locate(o.complete(cmd)))
		}
		for _, err := range wrong {
			var line int
			if strings.HasPrefix(err.Error(), "f:") {
				if _, scan := fmt.Sscanf(err.Error(), "f:%d:", &line); scan != nil || line < 1 || line > lines {
					t.Errorf("%q: %v", text, err)
				}
			}
		}
	})
}

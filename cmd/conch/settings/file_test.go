package settings

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"regexp"
	"strings"
	"testing"

	"github.com/spf13/pflag"

	"github.com/conchlock/conch/discovery"
	"github.com/conchlock/conch/internal/text/plain"
)

func allFlags() *pflag.FlagSet {
	_, flags := newFlags()
	return flags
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
	allFlags().VisitAll(func(flag *pflag.Flag) {
		arg, inFile := another(t, flag)
		given, read := allFlags(), allFlags()
		c := File{Path: "f"}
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
		if wrong := c.parse([]byte(flag.Name+" = 2020-01-02\n"), allFlags()); len(wrong) != 1 || !strings.HasPrefix(wrong[0].Error(), "f:1: "+flag.Name+": write ") {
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
	var text strings.Builder
	if err := PrintTemplate(&text); err != nil {
		t.Fatal(err)
	}
	printed := text.String()
	none := File{Path: "printed"}
	if wrong := none.parse([]byte(printed), allFlags()); len(wrong) > 0 || len(none.lines) > 0 {
		t.Errorf("as it is printed: %v, errors %v", none.lines, wrong)
	}
	key := regexp.MustCompile(`(?m)^# ([a-z-]+ = |\[peers\])`)
	inForce := key.ReplaceAllString(printed, "$1")
	inForce = strings.Replace(inForce, "peer = []\n", "", 1) // [peers] says so
	o, flags := newFlags()
	all := File{Path: "printed"}
	if wrong := all.parse([]byte(inForce), flags); len(wrong) > 0 {
		t.Errorf("in force: %v\n%s", wrong, inForce)
	}
	flags.VisitAll(func(flag *pflag.Flag) {
		if !notInFile(flag.Name) && all.lines[flag.Name] == 0 {
			t.Errorf("there is no %s", flag.Name)
		}
	})
	o.Name, o.Discovery, o.section.Every = "a", discovery.Flags(o.PeerList), 1 // defaults go with everything else, but not with each other
	o.PlainText = true                                                         // The example has addresses of a network.
	l, wrong := loader{Flags: o, flags: flags}, o.section.check(flags)
	l.readPorts(&wrong)
	if err := errors.Join(errors.Join(wrong...), o.Check(), l.peer.Check()); err != nil {
		t.Errorf("the defaults are wrong: %v", err)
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
	if err := PrintTemplate(&printed); err != nil {
		f.Fatal(err)
	}
	f.Add(printed.Bytes())
	f.Add([]byte("name = \"a\"\nttl = \"1ms\"\nvoters = [\"a\", 1]\n[peers]\na = \"10.0.0.1:7400\"\n\"b.c\" = 1\n"))
	f.Add([]byte("peers = {a = \"x\"}\npeer.a.b = [[1, 2.0]]\n[[join]]\n"))
	f.Add([]byte("ttl = \"1s\"\r0"))
	f.Fuzz(func(t *testing.T, text []byte) {
		l, err := newLoader(Request{Log: io.Discard})
		if err != nil {
			t.Fatal(err)
		}
		l.peer.File.Path = "f"
		lines := bytes.Count(plain.Text(text), []byte("\n")) + 1
		wrong := l.peer.File.parse(text, l.flags)
		if len(wrong) == 0 {
			wrong = single(l.peer.File.locate(l.check()))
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

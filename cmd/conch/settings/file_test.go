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
			if len(wrong) != 1 || !strings.Contains(wrong[0].Error(), "f: "+flag.Name+": it can only be given on the command line") {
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
		if len(c.given) != 1 || !c.given[flag.Name] {
			t.Errorf("%s has set %v", flag.Name, c.given)
		}
		if wrong := c.parse([]byte(flag.Name+" = 2020-01-02\n"), allFlags()); len(wrong) != 1 || !strings.HasPrefix(wrong[0].Error(), "f: "+flag.Name+": write ") {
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
	if wrong := none.parse([]byte(printed), allFlags()); len(wrong) > 0 || len(none.given) > 0 {
		t.Errorf("as it is printed: %v, errors %v", none.given, wrong)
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
		if !notInFile(flag.Name) && !all.given[flag.Name] {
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
			if _, namesKey := errors.AsType[*keyError](err); !namesKey && strings.HasPrefix(err.Error(), "f:") {
				if _, scan := fmt.Sscanf(err.Error(), "f:%d:", &line); scan != nil || line < 1 || line > lines {
					t.Errorf("%q: %v", text, err)
				}
			}
		}
	})
}

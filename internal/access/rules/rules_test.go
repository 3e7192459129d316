package rules

import (
	"errors"
	"strings"
	"testing"

	"github.com/conchlock/conch/internal/access/rights"
)

// machine is a Lookup of a machine with few users.
func machine(kind, name string) (string, error) {
	ids := map[string]string{"user:anna": "1000", "user:backup": "34", "group:ops": "27", "group:anna": "1000"}
	if name == "broken" {
		return "", errors.New("the directory does not answer")
	}
	if id, ok := ids[kind+":"+name]; ok {
		return id, nil
	}
	return "", errUnknown
}

// parse reads rules that are right, and that nothing is suspicious about.
func parse(t testing.TB, text string) *Set {
	t.Helper()
	s, warnings, err := Parse("F", []byte(text), machine)
	if err != nil || len(warnings) > 0 {
		t.Fatalf("%v, %q", err, warnings)
	}
	return s
}

var (
	anna   = User(1000, []uint32{1000, 27})
	backup = User(34, []uint32{34})
	nobody Identity
)

// Each word allows what it says, and to see the lock; no other.
func TestWords(t *testing.T) {
	for i, word := range rights.Words {
		locks := "x"
		if word == "voters" { // They belong to all locks.
			locks = "*"
		}
		s := parse(t, "[[rule]]\nwho = \"user:anna\"\nlocks = \""+locks+"\"\nmay = \""+word+"\"\n")
		for j, other := range rights.Words {
			do := Action(1 << j)
			if want := i == j || do == See; s.Allowed(anna, do, "x") != want {
				t.Errorf("who may %s may %s: %t", word, other, !want)
			}
			if locks == "x" && s.Allowed(anna, do, "y") || s.Allowed(backup, do, "x") || s.Allowed(nobody, do, "x") {
				t.Errorf("who may %s: also %s another lock, or another user does", word, other)
			}
			if do.String() != other {
				t.Errorf("%q is written %q", other, do)
			}
		}
	}
}

// The fixed words may have any letter case, but names may not.
func TestLetterCase(t *testing.T) {
	s := parse(t, "[[rule]]\nwho = ['Program:report', 'USER:anna']\nlocks = 'x'\nmay = 'TAKE'\n"+
		"[[rule]]\nwho = 'Anyone'\nlocks = 'y'\nmay = 'See'\n")
	if !s.Allowed(Program("report"), Take, "x") || !s.Allowed(anna, Take, "x") || !s.Allowed(nobody, See, "y") {
		t.Error("a rule does not apply")
	}
	if s.Allowed(Program("Report"), Take, "x") || s.Allowed(anna, Take, "X") || s.Allowed(nobody, Take, "y") {
		t.Error("a rule allows too much")
	}
}

// Who is meant by each way to say it, and who is not.
func TestWho(t *testing.T) {
	report, a := Program("report"), Peer("a")
	all := map[string]Identity{"anna": anna, "backup": backup, "report": report, "a": a, "nobody": nobody}
	for who, want := range map[string]string{
		`"user:anna"`: "anna", `"user:1000"`: "anna", `"group:ops"`: "anna", `"group:27"`: "anna", `"group:34"`: "backup",
		`"program:report"`: "report", `"peer:a"`: "a", `"program:a"`: "", `"peer:report"`: "", `"program:1000"`: "", `"program:anyone"`: "",
		`["user:backup", "program:report"]`: "backup report", `"anyone"`: "a anna backup nobody report",
	} {
		s := parse(t, "[[rule]]\nwho = "+who+"\nlocks = \"*\"\nmay = \"take\"\n")
		for name, identity := range all {
			meant := strings.Contains(" "+want+" ", " "+name+" ")
			if s.Allowed(identity, Take, "x") != meant || s.Named(identity) != meant || s.AllowedAll(identity, Take) != meant {
				t.Errorf("%s and %s: %t", who, name, !meant)
			}
		}
	}
}

// Which locks are meant by a name, and by a prefix.
func TestLocks(t *testing.T) {
	for _, tt := range []struct {
		locks string
		fit   []string
		not   []string
	}{
		{`"nightly"`, []string{"nightly"}, []string{"nightly-report", "Nightly", "n", ""}},
		{`"nightly-*"`, []string{"nightly-report", "nightly-"}, []string{"nightly", "xnightly-report"}},
		{`["a", "b/*"]`, []string{"a", "b/c", "b/c/d"}, []string{"b", "ab/c"}},
		{`"the *"`, []string{"the report"}, []string{"thereport", "the"}},
		{`"zu\u0308*"`, []string{"z\u00fcrich"}, []string{"zurich"}},
		{`"*"`, []string{"x", "*"}, nil},
	} {
		s := parse(t, "[[rule]]\nwho = \"anyone\"\nlocks = "+tt.locks+"\nmay = [\"see\"]\n")
		for _, lock := range tt.fit {
			if !s.Allowed(nobody, See, lock) {
				t.Errorf("%s does not fit %q", tt.locks, lock)
			}
		}
		for _, lock := range tt.not {
			if s.Allowed(nobody, See, lock) {
				t.Errorf("%s fits %q", tt.locks, lock)
			}
		}
		if s.AllowedAll(nobody, See) != (tt.locks == `"*"`) {
			t.Errorf("%s is about all locks, or not", tt.locks)
		}
	}
}

// Without a file everything is allowed.
func TestNoRules(t *testing.T) {
	f, warnings, err := Open("", machine, Proofs{})
	if f != nil || warnings != nil || err != nil {
		t.Fatalf("%v, %v, %v", f, warnings, err)
	}
	f.Follow(nil)
	defer f.Close()
	if s := f.Rules(); !s.Allowed(nobody, End, "x") || !s.Named(nobody) || !s.AllowedAll(nobody, End) {
		t.Error("something is not allowed")
	}
}

// What is wrong is named with its line, all of it, and with what to write instead.
func TestWrong(t *testing.T) {
	const right = "[[rule]]\nwho = \"user:anna\"\nlocks = \"x\"\nmay = \"take\"\n"
	rule := func(who, locks, may string) string {
		return "# who may what\n[[rule]]\nwho = " + who + "\nlocks = " + locks + "\nmay = " + may + "\n"
	}
	for _, tt := range []struct{ name, text, want string }{
		{"a word that is not there", rule(`"anyone"`, `"x"`, `["see", "tak"]`), `F:2: may: there is no word "tak"; did you mean "take"?`},
		{"voters of one lock", rule(`"anyone"`, `"x"`, `"voters"`), `F:2: the voters belong to all locks, so a rule with "voters" needs locks = "*"`},
		{"another", rule(`"anyone"`, `"x"`, `"everything"`), `F:2: may: there is no word "everything"; use see, take, ask, end and voters`},
		{"an empty word", rule(`"anyone"`, `"x"`, `""`), `F:2: may: there is no word ""`},
		{"a star in the middle", rule(`"anyone"`, `"a*b"`, `"see"`), `F:2: locks: "a*b": a * can only be the last character`},
		{"two stars", rule(`"anyone"`, `"a**"`, `"see"`), `F:2: locks: "a**": a * can only be the last character`},
		{"an impossible prefix", rule(`"anyone"`, `"a\tb*"`, `"see"`), `F:2: locks: "a\tb*": no lock has a name like this`},
		{"one that is too long", rule(`"anyone"`, `"`+strings.Repeat("x", 300)+`*"`, `"see"`), `at most 200 are allowed`},
		{"an impossible name", rule(`"anyone"`, `""`, `"see"`), "F:2: locks: a lock needs a name"},
		{"a bare name", rule(`"anna"`, `"x"`, `"see"`), `F:2: who: "anna": write user:NAME, group:NAME, program:NAME, peer:NAME or anyone`},
		{"a star for everybody", rule(`"*"`, `"x"`, `"see"`), `F:2: who: write "anyone" for everybody`},
		{"a blank before the name", rule(`"user: anna"`, `"x"`, `"see"`), `F:2: who: "user: anna": write the name right after the colon`},
		{"a directory that is down", rule(`"user:broken"`, `"x"`, `"see"`), `F:2: who: user:broken: the users of this machine cannot be looked up: the directory does not answer`},
		{"a number", rule(`1000`, `"x"`, `"see"`), `F:2: who: write a string in quotes, or a list of them, as in ["a", "b"]`},
		{"an empty list", rule(`"anyone"`, `[]`, `"see"`), "F:2: locks: the list is empty"},
		{"a list of several lines", rule("[\n  \"anyone\", # all\n  \"anna\",\n]", `"x"`, `"see"`), `F:2: who: "anna": write user:NAME`},
		{"a key of another name", strings.Replace(right, "who", "whom", 1), "F:1: whom: there is no such key; did you mean who?"},
		{"a key too many", right + "deny = true\n", "F:1: deny: there is no such key; a rule has who, locks and may"},
		{"a missing key", right + "[[rule]]\nwho = \"anyone\"\nmay = \"see\"\n", "F:5: the rule has no key locks"},
		{"one bracket", "[rule]\nwho = \"anyone\"\n", "F: rule: write [[rule]], with two brackets, before each rule"},
		{"a list of texts", "rule = [\"a\", \"b\"]\n", "F: rule: write [[rule]]"},
		{"an inline table", `rule = [{who = "anyone", locks = "x", may = "see"}]`, "F: rule: write [[rule]]"},
		{"a table in a rule", right + "[rule.deny]\nwho = \"anyone\"\n", "F:1: deny: there is no such key"},
		{"no head", "who = \"anyone\"\nlocks = \"x\"\n", "F: locks: write [[rule]] before each rule"},
		{"another table", right + "[peers]\na = \"b\"\n", "F: peers: write [[rule]]"},
		{"no quotes", rule("anyone", `"x"`, `"see"`), "F:3: "},
		{"a code page", right + "# B\xfcro\n", "F:5: not UTF-8 text"},
		{"twice the same key", right + "may = \"see\"\n", "F:5: "},
	} {
		s, _, err := Parse("F", []byte(tt.text), machine)
		if err == nil || s != nil || !strings.Contains(err.Error(), tt.want) {
			t.Errorf("%s: %v, want %s", tt.name, err, tt.want)
		} else if n := strings.Count(err.Error(), "\n"); n > 0 {
			t.Errorf("%s: it is told %d times:\n%v", tt.name, n+1, err)
		}
	}
	_, _, err := Parse("F", []byte(rule(`"anna"`, `"a*b"`, `"eat"`)), machine)
	if err == nil || strings.Count(err.Error(), "\n") != 2 {
		t.Errorf("of three mistakes: %v", err)
	}
}

// Files are read as people and their programs save them.
func TestSavedElsewhere(t *testing.T) {
	text := "[[rule]]\r\nwho = \"user:anna\"\r\nlocks = \"x\"\r\nmay = \"take\"\r\n"
	for name, file := range map[string]string{
		"CRLF": text, "a byte-order mark": "\ufeff" + text,
		"UTF-16": "\xff\xfe" + strings.Join(strings.Split(text, ""), "\x00") + "\x00",
	} {
		if s, _, err := Parse("F", []byte(file), machine); err != nil || !s.Allowed(anna, Take, "x") {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// A rule that nothing reaches is pointed out, and users that this machine does not have.
func TestSuspicious(t *testing.T) {
	rule := func(who, locks, may string) string {
		return "[[rule]]\nwho = " + who + "\nlocks = " + locks + "\nmay = " + may + "\n"
	}
	const idle = "this rule changes nothing: the others already allow all of it"
	for _, tt := range []struct {
		name, text string
		want       []string
	}{
		{"the same twice", rule(`"user:anna"`, `"x"`, `"take"`) + rule(`"user:1000"`, `"x"`, `"take"`), []string{"F:5: " + idle}},
		{"a smaller one first", rule(`"user:anna"`, `"x-1"`, `"see"`) + rule(`"user:anna"`, `"x-*"`, `"end"`), []string{"F:1: " + idle}},
		{"who is anyone, too", rule(`"anyone"`, `"*"`, `["take", "end"]`) + rule(`["group:ops", "anyone"]`, `["a", "b*"]`, `"end"`), []string{"F:5: " + idle}},
		{"two together", rule(`"user:anna"`, `"*"`, `"take"`) + rule(`"user:anna"`, `"*"`, `"end"`) + rule(`"user:anna"`, `"x"`, `["take", "end"]`), []string{"F:9: " + idle}},
		{"a group does not stand for a user", rule(`"group:anna"`, `"*"`, `"take"`) + rule(`"user:anna"`, `"*"`, `"take"`), nil},
		{"one word more", rule(`"anyone"`, `"*"`, `"take"`) + rule(`"user:anna"`, `"x"`, `["take", "ask"]`), nil},
		{"one lock more", rule(`"anyone"`, `"x*"`, `"take"`) + rule(`"user:anna"`, `["x", "*"]`, `"take"`), nil},
		{"an unknown user", rule(`["user:anna", "user:otto"]`, `"*"`, `"take"`), []string{"F:1: who: this machine has no such user or group, so the rule does not apply to user:otto"}},
		{"only an unknown user", rule(`"user:otto"`, `"*"`, `"take"`), []string{"F:1: who: this machine has no such user or group, so the rule does not apply to user:otto"}},
	} {
		_, warnings, err := Parse("F", []byte(tt.text), machine)
		if err != nil || strings.Join(warnings, "\n") != strings.Join(tt.want, "\n") {
			t.Errorf("%s: %v, %q", tt.name, err, warnings)
		}
	}
}

// Nobody goes on for another.
func TestSame(t *testing.T) {
	limited := func(may string) Identity { return Program("a").Within(rights.Decode("locks=x&may=" + may)) }
	for _, tt := range []struct {
		a, b Identity
		want bool
	}{
		{anna, anna, true}, {anna, User(1000, nil), true}, {anna, backup, false}, {anna, nobody, false}, {nobody, nobody, true},
		{Program("a"), Program("a"), true}, {Program("a"), Peer("a"), false}, {Program("a"), Program("b"), false},
		{limited("see"), limited("see"), true}, {limited("see"), limited("take"), false}, {limited("see"), Program("a"), false},
	} {
		if tt.a.Same(tt.b) != tt.want || tt.b.Same(tt.a) != tt.want {
			t.Errorf("%q and %q: want %t", tt.a, tt.b, tt.want)
		}
	}
}

// Whatever a file has, it is read or refused.
func FuzzParse(f *testing.F) {
	f.Add("[[rule]]\nwho = [\"anyone\"]\nlocks = \"x*\"\nmay = \"take\"\n")
	f.Add("[[rule]]\nwho = {a = 1}\n[rule.x]\n[[rule.who]]\na.b = 1\n[[rule]]\n")
	f.Fuzz(func(t *testing.T, text string) {
		s, _, err := Parse("F", []byte(text), machine)
		if (s == nil) == (err == nil) {
			t.Errorf("%v, %v", s, err)
		}
	})
}

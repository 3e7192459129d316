package secure

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/conchlock/conch/cmd/conch/conchtest"
	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/internal/access/rules"
	"github.com/conchlock/conch/internal/testkit/system"
)

// The examples that the help has are correct, each by itself and all in one file.
func TestRulesExamples(t *testing.T) {
	t.Parallel()
	anyone := func(string, string) (string, error) { return "1", nil }
	examples := strings.Split(rulesExamples, "  # ")[1:]
	for _, text := range append(examples, rulesExamples) {
		if _, warnings, err := rules.Parse("F", []byte("# "+text), anyone); err != nil || len(warnings) > 0 && text != rulesExamples {
			t.Errorf("%v, %q\n%s", err, warnings, text)
		}
	}
	if len(examples) != 3 {
		t.Errorf("there are %d", len(examples))
	}
}

// conch rules check tells what is wrong, and explains a decision.
func TestCheckRules(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "rules.toml")
	const right = "[[rule]]\nwho = \"program:billing\"\nlocks = \"invoices\"\nmay = \"take\"\n\n[[rule]]\nwho = \"anyone\"\nlocks = \"*\"\nmay = \"see\"\n"
	for _, tt := range []struct {
		name, text string
		args       []string
		code       int
		want       string // F stands for the path
	}{
		{"right", right, nil, exit.OK, "F is correct\n"},
		{"an error", strings.Replace(right, "take", "tale", 1), nil, exit.Misused, "conch: F:1: may: there is no word \"tale\"; did you mean \"take\"?\nTry 'rules check --help'.\n"},
		{"a rule that nothing reaches", right + right[strings.LastIndex(right, "[[rule]]"):], nil, exit.OK, "changes nothing"},
		{"a decision", right, []string{"--who", "program:billing", "--lock", "invoices"}, exit.OK,
			"program:billing and lock invoices:\n  see   yes, by the rule in line 1\n  take  yes, by the rule in line 1\n  ask   no\n  end   no\n"},
		{"another", right, []string{"--who", "anyone", "--lock", "invoices"}, exit.OK,
			"anyone and lock invoices:\n  see   yes, by the rule in line 6\n  take  no\n  ask   no\n  end   no\n"},
		{"as JSON", right, []string{"--json"}, exit.OK, `"warnings":[]}`},
		{"a decision as JSON", right, []string{"--who", "anyone", "--lock", "invoices", "--json"}, exit.OK,
			`"who":"anyone","lock":"invoices","decisions":[{"action":"see","allowed":true,"line":6},{"action":"take","allowed":false},`},
		{"half a question", right, []string{"--who", "anyone"}, exit.Misused, "--who and --lock go together"},
		{"nobody", right, []string{"--who", "billing", "--lock", "x"}, exit.Misused, `"billing": write user:NAME`},
		{"no lock", right, []string{"--who", "anyone", "--lock", "a\nb"}, exit.Misused, "--lock: "},
	} {
		if err := os.WriteFile(path, []byte(tt.text), 0o600); err != nil {
			t.Fatal(err)
		}
		code, out, said := conchtest.Run(t, Rules(), append([]string{"check", path}, tt.args...)...)
		if code != tt.code || !strings.Contains(strings.ReplaceAll(out+said, path, "F"), tt.want) {
			t.Errorf("%s: %d, %s%s; want %d, %s", tt.name, code, out, said, tt.code, tt.want)
		}
	}
	if code, _, said := conchtest.Run(t, Rules(), "check", path+"x"); code != exit.False || !strings.Contains(said, system.NoFile()) {
		t.Errorf("no file: %d, %s", code, said)
	}
}

// The examples of the page for operators are among those of the help.
func TestDocsExamples(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../../../docs/security.md")
	if err != nil {
		t.Fatal(err)
	}
	var shown strings.Builder
	for _, block := range strings.Split(string(page), "```toml\n")[1:] {
		text, _, _ := strings.Cut(block, "```")
		shown.WriteString(text)
	}
	var help strings.Builder
	for line := range strings.Lines(rulesExamples + "\n") {
		if line = strings.TrimPrefix(line, "  "); !strings.HasPrefix(line, "#") {
			help.WriteString(line)
		}
	}
	clean := func(text string) string { return strings.Join(strings.Fields(text), " ") }
	if shown.Len() == 0 || !strings.Contains(clean(help.String()), clean(shown.String())) {
		t.Errorf("the page has\n%s\nthe help\n%s", &shown, &help)
	}
}

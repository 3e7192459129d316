package primer

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// The report, the specification and the package's comment lead through the same functions.
func TestRulesLeadToTheCode(t *testing.T) {
	read := func(name string) string {
		text, err := os.ReadFile("../../../../" + name)
		if err != nil {
			t.Fatal(err)
		}
		return string(text)
	}
	p := relay()
	var want []string
	for i, rule := range p.Rules {
		want = append(want, fmt.Sprintf("%c %s %s", 'A'+i, rule.Name, p.Functions[i]))
	}
	for guide, row := range map[string]string{
		"algo/relay/relay.go":     `(?m)^//\t([A-Z])  (.+?)  +(\S+) +(\S+\.go)`,
		"docs/internals/relay.md": "(?m)^\\| ([A-Z])\\. (.+?) \\| `(\\S+)` \\| \\S+algo/relay/(\\S+\\.go)",
	} {
		var got []string
		for _, m := range regexp.MustCompile(row).FindAllStringSubmatch(read(guide), -1) {
			got = append(got, strings.Join(m[1:4], " "))
			receiver, method, _ := strings.Cut(m[3], ".")
			if !strings.Contains(read(p.Code+"/"+m[4]), "*"+receiver+") "+method+"(") {
				t.Errorf("%s: %s is not in %s", guide, m[3], m[4])
			}
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s has the rules %q, want %q", guide, got, want)
		}
	}
}

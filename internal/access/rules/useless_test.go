package rules

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/conchlock/conch/internal/access/rights"
)

// A name that nobody can have, or can prove at this peer, is pointed out. The file still applies.
func TestMatchesNobody(t *testing.T) {
	both := Proofs{Socket: true, Certificates: true}
	for _, c := range []struct {
		who    string
		proofs Proofs
		want   string
	}{
		{"program:*", both, "a * stands only for locks"},
		{"peer:web-*", both, "a * stands only for locks"},
		{"program:a, program:b", both, `as in ["program:a", "program:b"]`},
		{"program:spiffe://conch/program/job", both, "write only the name"},
		{"peer:Web", both, "use lower-case letters"},
		{"program:ci", Proofs{Socket: true}, "needs tls-cert"},
		{"group:ops", Proofs{Certificates: true}, "only at a Unix socket"},
	} {
		s, warnings, err := parseFor(c.proofs, "F", fmt.Appendf(nil, "[[rule]]\nwho = [%q, \"anyone\"]\nlocks = \"x\"\nmay = \"take\"\n", c.who), machine)
		if err != nil || len(warnings) != 1 || !s.Allowed(nobody, Take, "x") {
			t.Fatalf("%s: %v, %q", c.who, err, warnings)
		}
		if w := warnings[0]; !strings.HasPrefix(w, fmt.Sprintf("F:1: who: %q matches nobody: ", c.who)) || !strings.Contains(w, c.want) {
			t.Errorf("got %s, want %s", w, c.want)
		}
	}
}

// A rule is idle exactly if no decision changes without it and the later idle ones.
func TestIdleByDecisions(t *testing.T) {
	names := []string{anyone, "program:a", "program:b"}
	patterns := []rights.Pattern{rights.All(), {Text: "x", Prefix: true}, {Text: "x"}, {Text: "xy", Prefix: true}, {Text: "xy"}, {Text: "y"}}
	decisions := func(rules []rule) (allowed []bool) {
		for _, who := range []Identity{nobody, Program("a"), Program("b")} {
			for _, lock := range []string{"x", "xy", "xyz", "xz", "y", "z"} {
				allowed = append(allowed, (&Set{rules}).Allowed(who, Take, lock), (&Set{rules}).Allowed(who, End, lock))
			}
		}
		return allowed
	}
	random := rand.New(rand.NewPCG(1, 2))
	for range 500 {
		var rules []rule
		for i := range 6 {
			r := rule{line: i + 1, may: []Action{Take, End, Take | End}[random.IntN(3)]}
			for range 1 + random.IntN(2) {
				r.who, r.locks = append(r.who, names[random.IntN(len(names))]), append(r.locks, patterns[random.IntN(len(patterns))])
			}
			rules = append(rules, r)
		}
		var want []int
		left := rules
		for i := range slices.Backward(rules) {
			if rest := slices.Concat(left[:i], left[i+1:]); slices.Equal(decisions(rest), decisions(rules)) {
				left, want = rest, slices.Insert(want, 0, i+1)
			}
		}
		if got := (&Set{rules}).idle(); !slices.Equal(got, want) {
			t.Fatalf("%v: lines %v are idle, want %v", rules, got, want)
		}
	}
}

// BenchmarkParse reads two equal rules of 1,100 names and 1,900 locks.
func BenchmarkParse(b *testing.B) {
	list := func(prefix string, n int) (text string) {
		for i := range n {
			text += fmt.Sprintf(`"%s%d",`, prefix, i)
		}
		return text
	}
	text := []byte(strings.Repeat("[[rule]]\nwho = ["+list("program:p", 1100)+"]\nlocks = ["+list("l", 1900)+"]\nmay = \"take\"\n", 2))
	for b.Loop() {
		if _, warnings, err := Parse("F", text, machine); err != nil || len(warnings) != 1 {
			b.Fatal(err, warnings)
		}
	}
}

package shelltree

import (
	"strings"
	"testing"

	"mvdan.cc/sh/v3/syntax"
)

func TestParseKeepsTheSpellingOfKeywords(t *testing.T) {
	for _, text := range []string{
		"time a | b",
		"2>&1 time a | >'x y' time b",
		">log export A=1",
		`echo "a > b time c"`,
		"a >log\n  export A=(1 2)",
		"a >log\n  time { b; }",
	} {
		line := Parse("sh", text)
		if line == nil {
			t.Errorf("%q is refused", text)
			continue
		}

		for node := range syntax.Preorder(line.Tree) {
			if word, isLiteral := node.(*syntax.Lit); isLiteral && !strings.Contains(text, word.Value) {
				t.Errorf("%q has got the word %q", text, word.Value)
			}
		}
	}
}

func BenchmarkParseLongLine(b *testing.B) {
	for name, part := range map[string]string{"quoted redirections": `>" >a let "`, "times": "time a;"} {
		text := "x " + strings.Repeat(part, 64<<10/len(part))
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				if Parse("sh", text) == nil {
					b.Fatal("the line is refused")
				}
			}
		})
	}
}

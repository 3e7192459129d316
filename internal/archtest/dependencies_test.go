package archtest

import (
	"bytes"
	"os"
	"regexp"
	"testing"
)

func TestDependenciesAreExplained(t *testing.T) {
	doc, err := os.ReadFile("../../docs/internals/dependencies.md")
	if err != nil {
		t.Fatal(err)
	}
	mod, err := os.ReadFile("../../go.mod")
	if err != nil {
		t.Fatal(err)
	}
	direct := regexp.MustCompile(`(?m)^\t(\S+) v\S+$`).FindAllSubmatch(mod, -1)
	if len(direct) == 0 {
		t.Fatal("found no requirements in go.mod")
	}
	for _, m := range direct {
		if !bytes.Contains(doc, m[1]) {
			t.Errorf("docs/internals/dependencies.md says nothing about %s", m[1])
		}
	}
}

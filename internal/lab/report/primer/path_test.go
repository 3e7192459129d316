package primer

import (
	"fmt"
	"os"
	"path"
	"regexp"
	"strings"
	"testing"

	"github.com/conchlock/conch/algo/roster"
)

const root = "../../../../"

func TestPathNamesRealFunctions(t *testing.T) {
	for _, name := range roster.Names() {
		for _, stage := range Of(name).Path() {
			for _, f := range stage.Functions {
				code, err := os.ReadFile(root + f.File)
				if err != nil {
					t.Fatalf("%s: %v", name, err)
				}
				receiver, method, _ := strings.Cut(f.Name, ".")
				if !regexp.MustCompile(`(?m)^func \(\w+ \*?` + receiver + `\) ` + method + `\(`).Match(code) {
					t.Errorf("%s: %s has no function %s", name, f.File, f.Name)
				}
			}
		}
	}
}

func TestManualHasThePath(t *testing.T) {
	const page = "docs/algorithms/ricart-agrawala.md"
	text, err := os.ReadFile(root + page)
	if err != nil {
		t.Fatal(err)
	}

	var table strings.Builder
	for i, stage := range Of("ricart-agrawala").Path() {
		var places []string
		for _, f := range stage.Functions {
			short := path.Join(path.Base(path.Dir(f.File)), path.Base(f.File))
			places = append(places, fmt.Sprintf("`%s` in [%s](../../%s)", f.Name, short, f.File))
		}
		fmt.Fprintf(&table, "| %d | %s | %s |\n", i+1, stage.Text, strings.Join(places, ", "))
	}
	if !strings.Contains(string(text), table.String()) {
		t.Errorf("%s lacks these rows:\n%s", page, &table)
	}
}

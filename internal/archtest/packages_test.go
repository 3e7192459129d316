package archtest

import (
	"io/fs"
	"os"
	"path"
	"regexp"
	"strings"
	"testing"
)

// The map in docs/internals/architecture.md names every directory with Go code, in all modules.
func TestArchitectureListsEveryPackage(t *testing.T) {
	root := os.DirFS("../..")
	page, err := fs.ReadFile(root, "docs/internals/architecture.md")
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(page), "\n## Packages\n")
	section, _, _ = strings.Cut(section, "\n## ")
	listed, seen := listedNames(section), make(map[string]bool)

	err = fs.WalkDir(root, ".", func(file string, d fs.DirEntry, err error) error {
		switch dir := path.Dir(file); {
		case err != nil:
			return err
		case d.IsDir() && file != "." && (d.Name()[0] == '.' || d.Name() == "testdata" || d.Name() == "node_modules"):
			return fs.SkipDir
		case path.Ext(file) == ".go" && dir != "." && !seen[dir]:
			seen[dir] = true
			if listed[path.Base(dir)]--; listed[path.Base(dir)] < 0 {
				t.Errorf("docs/internals/architecture.md does not list %s, or another directory of that name", dir)
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}

// listedNames counts the directory names in the first column of the code blocks of a text.
func listedNames(text string) map[string]int {
	names := make(map[string]int)
	column := regexp.MustCompile(`(?m)^(?:[ │]*[├└] )?([a-z][\w/]*(?:, [a-z][\w/]*)*)  `)
	for i, block := range strings.Split(text, "```") {
		if i%2 == 0 {
			continue // It is prose.
		}
		for _, m := range column.FindAllStringSubmatch(block, -1) {
			for _, name := range strings.FieldsFunc(m[1], func(r rune) bool { return strings.ContainsRune(", /", r) }) {
				names[name]++
			}
		}
	}
	return names
}

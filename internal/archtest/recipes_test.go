package archtest

import (
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
)

// recipeMark finds the comment before a recipe of the manual.
var recipeMark = regexp.MustCompile(`<!-- recipe ([^>]+) -->`)

// recipeCall finds a test's request for a recipe in Go, in a template, or in Python.
var recipeCall = regexp.MustCompile(`\brecipe(?:\(t, |\(| )"([^"]+)"`)

// untestedRecipes returns the marked recipes that no test asks for, by a call or by their whole mark.
func untestedRecipes(root fs.FS) ([]string, error) {
	notSource := []string{".git", "node_modules", "dist", "runs", "__pycache__", "archtest"}
	var marked, used []string
	err := fs.WalkDir(root, ".", func(name string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if d.IsDir() && slices.Contains(notSource, d.Name()) {
			return fs.SkipDir
		}

		isPage := strings.HasPrefix(name, "docs/") && path.Ext(name) == ".md"
		isPythonTest := strings.Contains(name, "/tests/") && path.Ext(name) == ".py"
		isTest := strings.HasSuffix(name, "_test.go") || path.Ext(name) == ".tmpl" || isPythonTest
		if !isPage && !isTest {
			return nil
		}

		text, err := fs.ReadFile(root, name)
		marks := firstGroups(recipeMark, text)
		if isPage {
			marked = append(marked, marks...)
		} else {
			used = slices.Concat(used, marks, firstGroups(recipeCall, text))
		}
		return err
	})
	return slices.DeleteFunc(marked, func(name string) bool { return slices.Contains(used, name) }), err
}

func firstGroups(pattern *regexp.Regexp, text []byte) (groups []string) {
	for _, match := range pattern.FindAllSubmatch(text, -1) {
		groups = append(groups, string(match[1]))
	}
	return groups
}

// Users copy a recipe as it stands, and no upgrade can repair their copy.
func TestEveryRecipeHasATest(t *testing.T) {
	t.Parallel()
	untested, err := untestedRecipes(os.DirFS("../.."))
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range untested {
		t.Errorf("no test runs the block after <!-- recipe %s -->", name)
	}
}

func TestUntestedRecipesAreFound(t *testing.T) {
	t.Parallel()
	file := func(text string) *fstest.MapFile { return &fstest.MapFile{Data: []byte(text)} }
	untested, err := untestedRecipes(fstest.MapFS{
		"docs/go.md":            file("<!-- recipe a -->\n<!-- recipe b -->\n<!-- recipe c -->"),
		"docs/repair/disks.md":  file("<!-- recipe d -->\n<!-- recipe d e -->\n<!-- recipe f -->"),
		"a_test.go":             file(`recipe(t, "a"); find("<!-- recipe b -->")`),
		"testdata/main.go.tmpl": file(`{{recipe "c"}}`),
		"python/tests/files.py": file(`recipe("d e")`),
		"main.go":               file(`recipe(t, "f")`),
	})
	if want := []string{"d", "f"}; err != nil || !slices.Equal(untested, want) {
		t.Errorf("got %q, %v; want %q", untested, err, want)
	}
}

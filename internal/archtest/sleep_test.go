package archtest

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
)

func TestNoTestSleeps(t *testing.T) {
	err := filepath.WalkDir("../..", func(name string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && (d.Name() == "testdata" || d.Name() == ".git"):
			return fs.SkipDir
		case strings.HasSuffix(name, "_test.go"):
			for _, line := range sleeps(t, name, nil) {
				t.Errorf("%s:%d: a test that sleeps is slow and fails by chance; use testing/synctest", name, line)
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}

func TestSleepsAreFound(t *testing.T) {
	for src, want := range map[string]int{
		`import "time"; func f() { time.Sleep(1) }`:               1,
		`import clock "time"; var f = clock.Sleep`:                1,
		`import ("time"; "testing/synctest"); var f = time.Sleep`: 0,
	} {
		if got := len(sleeps(t, "a_test.go", "package a; "+src)); got != want {
			t.Errorf("%s: got %d sleeps, want %d", src, got, want)
		}
	}
}

// sleeps lists the lines that use time.Sleep in a file that does not import testing/synctest.
// It reads the file if src is nil.
func sleeps(t *testing.T, name string, src any) []int {
	t.Helper()
	fset := token.NewFileSet()
	f, err := parser.ParseFile(fset, name, src, parser.SkipObjectResolution)
	if err != nil {
		t.Fatal(err)
	}
	local := ""
	for _, imp := range f.Imports {
		switch p, _ := strconv.Unquote(imp.Path.Value); p {
		case "testing/synctest":
			return nil
		case "time":
			local = "time"
			if imp.Name != nil {
				local = imp.Name.Name
			}
		}
	}
	var lines []int
	ast.Inspect(f, func(n ast.Node) bool {
		sel, ok := n.(*ast.SelectorExpr)
		if !ok || sel.Sel.Name != "Sleep" {
			return true
		}
		if x, ok := sel.X.(*ast.Ident); ok && x.Name == local {
			lines = append(lines, fset.Position(n.Pos()).Line)
		}
		return true
	})
	return lines
}

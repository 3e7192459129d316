package archtest

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// Rewording a message must not change what a program does. If a released peer or a library says
// something only in words, give those words a named constant that says so.
func TestNothingDecidesByWording(t *testing.T) {
	err := filepath.WalkDir("../..", func(name string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && slices.Contains([]string{".git", "bench", "conchtest", "node_modules", "testdata", "testkit"}, d.Name()):
			return fs.SkipDir
		case strings.HasSuffix(name, ".go") && !strings.HasSuffix(name, "_test.go"):
			for _, line := range wordings(t, name, nil) {
				t.Errorf("%s:%d: this depends on the words of a message; use a type, a code or a field", name, line)
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}

func TestWordingsAreFound(t *testing.T) {
	for src, want := range map[string]int{
		`strings.Contains(err.Error(), "refused")`: 1,
		`strings.HasPrefix(r.Message, "drops ")`:   1,
		`"has left" != p.Reason`:                   1,
		`p.Reason == ""`:                           0,
		`strings.HasSuffix(e.Reason, eventsLost)`:  0,
		`strings.HasPrefix(addr, "unix:")`:         0,
	} {
		if got := len(wordings(t, "a.go", "package a; var _ = "+src)); got != want {
			t.Errorf("%s: found %d, want %d", src, got, want)
		}
	}
}

// wordings lists the lines that compare the text of an error, a Reason or a Message with literal words.
// It reads the file if src is nil.
func wordings(t *testing.T, name string, src any) (lines []int) {
	t.Helper()
	fset := token.NewFileSet()
	f, err := parser.ParseFile(fset, name, src, parser.SkipObjectResolution)
	if err != nil {
		t.Fatal(err)
	}
	ast.Inspect(f, func(n ast.Node) bool {
		var compared []ast.Expr
		if e, ok := n.(*ast.BinaryExpr); ok && (e.Op == token.EQL || e.Op == token.NEQ) {
			compared = []ast.Expr{e.X, e.Y}
		} else if e, ok := n.(*ast.CallExpr); ok && selects(e.Fun, "Contains", "HasPrefix", "HasSuffix", "Index", "EqualFold", "Cut", "CutPrefix", "CutSuffix") {
			compared = e.Args
		}
		if slices.ContainsFunc(compared, isMessage) && slices.ContainsFunc(compared, isWords) {
			lines = append(lines, fset.Position(n.Pos()).Line)
		}
		return true
	})
	return lines
}

func selects(e ast.Expr, names ...string) bool {
	sel, ok := e.(*ast.SelectorExpr)
	return ok && slices.Contains(names, sel.Sel.Name)
}

func isMessage(e ast.Expr) bool {
	if call, ok := e.(*ast.CallExpr); ok {
		e = call.Fun
	}
	return selects(e, "Error", "Reason", "GetReason", "Message", "GetMessage")
}

func isWords(e ast.Expr) bool {
	literal, ok := e.(*ast.BasicLit)
	return ok && literal.Kind == token.STRING && literal.Value != `""`
}

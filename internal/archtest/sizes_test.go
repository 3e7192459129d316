package archtest

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/scanner"
	"go/token"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// These limits count only lines with code, so a comment or a blank line never costs room. The linters
// of golangci-lint cannot leave blank lines out of a function's length.
const (
	maxFileLines     = 500
	maxFunctionLines = 80 // with its first and last line
)

func TestFilesAndFunctionsAreShort(t *testing.T) {
	t.Parallel()
	err := filepath.WalkDir("../..", func(name string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && slices.Contains([]string{".git", "node_modules", "testdata"}, d.Name()):
			return fs.SkipDir
		case !strings.HasSuffix(name, ".go"):
			return nil
		}

		src, err := os.ReadFile(name)
		if err != nil {
			return err
		}
		for _, excess := range tooLong(t, name, src) {
			t.Errorf("%s: %s: split it", name, excess)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}

func TestOnlyCodeCountsForSizes(t *testing.T) {
	t.Parallel()
	function := func(body string) string { return "func f() {\n" + body + "}\n" }
	const explained = "\n// A reason.\n/* Two\nlines. */\nf() // A remark.\n"
	for name, c := range map[string]struct {
		src  string
		want []string
	}{
		"the longest function": {function(strings.Repeat(explained, 78)), nil},
		"a longer function":    {function(strings.Repeat(explained, 79)), []string{"f has 81 lines of code, and the limit is 80"}},
		"a raw string":         {function("_ = `" + strings.Repeat("// text\n", 78) + "`\n"), []string{"f has 81 lines of code, and the limit is 80"}},
		"the longest file":     {strings.Repeat("\n// A reason.\nvar _ int\n", 499), nil},
		"a longer file":        {strings.Repeat("var _ int\n", 500), []string{"the file has 501 lines of code, and the limit is 500"}},
	} {
		if got := tooLong(t, "a.go", []byte("package a\n"+c.src)); !slices.Equal(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

// tooLong describes what exceeds its limit in a file. Generated files have no limits.
func tooLong(t *testing.T, name string, src []byte) (excesses []string) {
	t.Helper()
	fset := token.NewFileSet()
	f, err := parser.ParseFile(fset, name, src, parser.ParseComments|parser.SkipObjectResolution)
	if err != nil {
		t.Fatal(err)
	}
	if ast.IsGenerated(f) {
		return nil
	}

	check := func(what string, code []byte, limit int) {
		if lines := codeLines(code); lines > limit {
			excesses = append(excesses, fmt.Sprintf("%s has %d lines of code, and the limit is %d", what, lines, limit))
		}
	}
	check("the file", src, maxFileLines)
	for _, decl := range f.Decls {
		if function, ok := decl.(*ast.FuncDecl); ok {
			start, end := fset.Position(function.Pos()).Offset, fset.Position(function.End()).Offset
			check(function.Name.Name, src[start:end], maxFunctionLines)
		}
	}
	return excesses
}

// codeLines counts the lines that have more than comments and white space.
func codeLines(src []byte) (count int) {
	file := token.NewFileSet().AddFile("", -1, len(src))
	var s scanner.Scanner
	s.Init(file, src, nil, 0)

	counted := 0 // the last line that has been counted
	for {
		pos, kind, text := s.Scan()
		switch kind {
		case token.EOF:
			return count
		case token.SEMICOLON: // The scanner inserts one at the end of a line.
			continue
		}

		first := file.Line(pos)
		last := first + strings.Count(text, "\n") // A raw string may have many lines.
		count += last - max(first-1, counted)
		counted = last
	}
}

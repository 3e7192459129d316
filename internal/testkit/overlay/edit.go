package overlay

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// Edit replaces Old by New in one function, which must contain Old exactly once.
type Edit struct {
	// In names the function as "name", or a method as "Type.name". If it is in another package
	// than the test, the directory comes first: "../node/Node.step". A constant, a variable or a
	// type is named like a function. The file does not matter, so code can move within its package.
	In string

	Old, New string
}

// Check returns an error if an edit has nothing to replace, or not only one.
func Check(edits []Edit) error {
	_, err := apply(edits)
	return err
}

// sources holds the edited text of files, by their absolute paths.
type sources map[string]string

// apply returns the files that the edits change.
func apply(edits []Edit) (sources, error) {
	edited := make(sources)
	for _, e := range edits {
		if err := edited.apply(e); err != nil {
			return nil, fmt.Errorf("%s: %w", e.In, err)
		}
	}
	return edited, nil
}

func (s sources) apply(e Edit) error {
	dir, name := filepath.Split(e.In)
	matches, err := s.search(dir, e.Old)
	if err != nil {
		return err
	}
	var inside []match
	var elsewhere []string
	for _, m := range matches {
		if m.declaration == name {
			inside = append(inside, m)
		} else if m.declaration != "" {
			elsewhere = append(elsewhere, m.declaration)
		}
	}
	switch {
	case len(inside) == 0 && len(elsewhere) > 0:
		return fmt.Errorf("the text is not there, but in %s: %s", strings.Join(slices.Compact(elsewhere), ", "), e.Old)
	case len(inside) != 1:
		return fmt.Errorf("the text is there %d times, not once: %s", len(inside), e.Old)
	}
	m := inside[0]
	s[m.file] = m.code[:m.offset] + e.New + m.code[m.offset+len(e.Old):]
	return nil
}

// A match is one occurrence of a text in a file.
type match struct {
	file, code  string
	offset      int
	declaration string // the one that contains the whole text, or ""
}

// search finds text in the Go files of dir, as edited so far.
func (s sources) search(dir, text string) ([]match, error) {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return nil, err
	}
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	var matches []match
	for _, entry := range entries {
		if filepath.Ext(entry.Name()) != ".go" {
			continue
		}
		found, err := s.searchFile(filepath.Join(dir, entry.Name()), text)
		if err != nil {
			return nil, err
		}
		matches = append(matches, found...)
	}
	return matches, nil
}

func (s sources) searchFile(file, text string) ([]match, error) {
	code, edited := s[file]
	if !edited {
		content, err := os.ReadFile(file)
		if err != nil {
			return nil, err
		}
		code = string(content)
	}
	if text == "" || !strings.Contains(code, text) {
		return nil, nil
	}
	// An earlier edit may have broken the syntax until a later one repairs it. The parser returns
	// what it understood, and the compiler reports what remains.
	tree, _ := parser.ParseFile(token.NewFileSet(), file, code, parser.SkipObjectResolution)
	var matches []match
	for offset := 0; ; offset += len(text) {
		i := strings.Index(code[offset:], text)
		if i < 0 {
			return matches, nil
		}
		offset += i
		// White space may reach beyond the declaration.
		start := tree.FileStart + token.Pos(offset+strings.Index(text, strings.TrimSpace(text)))
		end := start + token.Pos(len(strings.TrimSpace(text)))
		matches = append(matches, match{file, code, offset, declarationAround(tree, start, end)})
	}
}

// declarationAround returns the name of the top-level declaration that reaches from start to end,
// in the form of [Edit.In], or "" if there is none.
func declarationAround(tree *ast.File, start, end token.Pos) (name string) {
	ast.Inspect(tree, func(n ast.Node) bool {
		if n == nil || start < n.Pos() || end > n.End() {
			return false
		}
		switch n := n.(type) {
		case *ast.FuncDecl:
			name = n.Name.Name
			if n.Recv != nil && len(n.Recv.List) == 1 {
				name = firstName(n.Recv.List[0].Type) + "." + name
			}
		case *ast.TypeSpec, *ast.ValueSpec:
			name = firstName(n)
		}
		return name == ""
	})
	return name
}

// firstName returns the first identifier in n. For the receiver *Queue[T], that is Queue.
func firstName(n ast.Node) string {
	for n := range ast.Preorder(n) {
		if id, ok := n.(*ast.Ident); ok {
			return id.Name
		}
	}
	return ""
}

package archtest

import (
	"go/version"
	"io/fs"
	"os"
	"regexp"
	"strings"
	"testing"
)

// The action setup-go forbids the download of another Go. So a workflow that uses more than the main
// module must install the latest patch release of a Go that every module accepts.
func TestWorkflowsInstallAGoForAllModules(t *testing.T) {
	t.Parallel()
	root := os.DirFS("../..")
	needed := newestGoOfModules(t, root)
	otherModules := regexp.MustCompile(`run: .*(\.ci/|go run -C)`)
	latestPatch := regexp.MustCompile(`go-version: "(\d+\.\d+)".*\s+check-latest: true`)

	workflows, _ := fs.Glob(root, ".github/workflows/*.yml")
	checked := 0
	for _, name := range workflows {
		text, err := fs.ReadFile(root, name)
		if err != nil {
			t.Fatal(err)
		}
		if !otherModules.Match(text) {
			continue
		}
		checked++
		installed := latestPatch.FindSubmatch(text)
		if installed == nil || version.Compare("go"+string(installed[1]), needed) < 0 {
			t.Errorf("%s must set go-version to %q, and check-latest", name, strings.TrimPrefix(needed, "go"))
		}
	}
	if checked == 0 {
		t.Error("no workflow was checked")
	}
}

// newestGoOfModules returns the highest language version that a module asks for, such as go1.26.
func newestGoOfModules(t *testing.T, root fs.FS) (newest string) {
	t.Helper()
	directive := regexp.MustCompile(`(?m)^go (\S+)`)
	err := fs.WalkDir(root, ".", func(path string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.Name() == ".git" || d.Name() == "node_modules":
			return fs.SkipDir
		case d.Name() != "go.mod":
			return nil
		}
		text, err := fs.ReadFile(root, path)
		if found := directive.FindSubmatch(text); found != nil && version.Compare("go"+string(found[1]), newest) > 0 {
			newest = version.Lang("go" + string(found[1]))
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return newest
}

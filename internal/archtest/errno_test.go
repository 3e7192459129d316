package archtest

import (
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"testing"
)

// Windows has other numbers for the errors of sockets, so only package neterr may name them in code
// that is compiled there.
func TestSocketErrorsAreClassifiedInOnePlace(t *testing.T) {
	number := regexp.MustCompile(`syscall\.E(ADDR|CONN|HOST|NET|PIPE|TIMEDOUT)\w*`)
	exempt := regexp.MustCompile(`_(linux|test|unix)\.go$`)
	root := os.DirFS("../..")
	err := fs.WalkDir(root, ".", func(name string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && slices.Contains([]string{".git", "bench", "neterr", "node_modules", "testdata", "testkit"}, d.Name()):
			return fs.SkipDir
		case path.Ext(name) != ".go" || exempt.MatchString(name):
			return nil
		}
		text, err := fs.ReadFile(root, name)
		if found := number.Find(text); found != nil {
			t.Errorf("%s: %s matches no error on Windows; use package neterr", name, found)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}

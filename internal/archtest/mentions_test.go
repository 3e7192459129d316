package archtest

import (
	"io/fs"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// mention finds a page of the manual that is named by its path from the root of the repository.
var mention = regexp.MustCompile(`(?:^|[^\w-])(docs/[\w/-]+\.md)(?:#([\w-]+))?`)

// permalink finds a link to a file as it was in a given commit. That file need not exist today.
var permalink = regexp.MustCompile(`/blob/[0-9a-f]{7,40}/\S+`)

// deadMentions returns the pages and sections that a text names, and that do not exist.
func deadMentions(root fs.FS, text string) []string {
	var dead []string
	for _, m := range mention.FindAllStringSubmatch(permalink.ReplaceAllString(text, ""), -1) {
		page, err := fs.ReadFile(root, m[1])
		if err != nil || m[2] != "" && !anchors(string(page))[m[2]] {
			dead = append(dead, strings.TrimSuffix(m[1]+"#"+m[2], "#"))
		}
	}
	return dead
}

// Every page that a message, a comment, a script or a manifest names exists.
func TestMentions(t *testing.T) {
	t.Parallel()
	root := os.DirFS("../..")
	notSource := []string{".git", "node_modules", "dist", "runs", "__pycache__"}
	mentions := 0
	err := fs.WalkDir(root, ".", func(path string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && slices.Contains(notSource, d.Name()):
			return fs.SkipDir
		case !d.Type().IsRegular():
			return nil
		}
		data, err := fs.ReadFile(root, path)
		text := string(data)
		if err != nil || strings.ContainsRune(text, 0) || !strings.Contains(text, "docs/") {
			return err
		}
		mentions += len(mention.FindAllString(text, -1))
		for _, dead := range deadMentions(root, text) {
			t.Errorf("%s names %s, which is not there", path, dead)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	if mentions < 50 {
		t.Errorf("only %d mentions are found", mentions)
	}
}

func TestMentionsBite(t *testing.T) {
	t.Parallel()
	const dir = "docs/" // kept apart, so that TestMentions does not find the dead ones here
	text := "see " + dir + "lock.md#notes, " + dir + "lock.md#nowhere and https://example.org/" + dir + "nowhere.md."
	text += " It was https://example.org/blob/0123abcd/" + dir + "gone.md."
	want := []string{dir + "lock.md#nowhere", dir + "nowhere.md"}
	if got := deadMentions(os.DirFS("../.."), text); !slices.Equal(got, want) {
		t.Errorf("dead are %q, want %q", got, want)
	}
}

func TestContributorsPagesNameRealFiles(t *testing.T) {
	t.Parallel()
	root := os.DirFS("../..")
	pages, _ := fs.Glob(root, "docs/internals/*.md")
	goFile := regexp.MustCompile("`((?:cmd|internal|algo|client)/[\\w/]+\\.go)`")
	for _, page := range append(pages, "CONTRIBUTING.md") {
		text, err := fs.ReadFile(root, page)
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range goFile.FindAllStringSubmatch(string(text), -1) {
			if _, err := fs.Stat(root, m[1]); err != nil {
				t.Errorf("%s: %v", page, err)
			}
		}
	}
}

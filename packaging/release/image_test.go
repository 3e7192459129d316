package main

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/moby/patternmatcher"
	"github.com/moby/patternmatcher/ignorefile"
)

// The first stage of the Dockerfile builds what the others copy, from what .dockerignore lets
// through, and the program knows its version. No container engine is needed: the stage's
// commands run here, with a folder for /out.
func TestImage(t *testing.T) {
	root, dir := checkout(t), t.TempDir()
	for _, litter := range []string{"conch", "dist/conch.tar.gz", "runs/1/a.ndjson", "internal/server/page/node_modules/a/a.js", "algo/algo.test"} {
		if err := write(filepath.Join(root, litter), "litter"); err != nil {
			t.Fatal(err)
		}
	}
	context, out := filepath.Join(dir, "src"), filepath.Join(dir, "out")
	copyContext(t, root, context)

	t.Setenv("GOFLAGS", "-buildvcs=auto") // the default, whatever is set here
	stages := strings.Split(strings.ReplaceAll(read(t, root, "packaging/docker/Dockerfile"), "\\\n", ""), "\nFROM ")
	for _, command := range regexp.MustCompile(`(?m)^RUN (.*)$`).FindAllStringSubmatch(stages[1], -1) {
		run(t, context, "sh", "-c", strings.ReplaceAll(command[1], "/out", out))
	}
	if said := run(t, "", filepath.Join(out, "conch"), "version"); !strings.HasPrefix(said, "conch v1.2.3, go") || !strings.HasSuffix(said, run(t, root, "git", "rev-parse", "--short=12", "HEAD")) {
		t.Errorf("the image has %q", said)
	}
	copied := 0
	for _, stage := range stages[2:] {
		for _, file := range regexp.MustCompile(` /out(/\S+)`).FindAllStringSubmatch(stage, -1) {
			copied++
			if _, err := os.Stat(filepath.Join(out, file[1])); err != nil {
				t.Error(err)
			}
		}
	}
	if copied == 0 {
		t.Error("the image gets nothing of what was built")
	}
}

// copyContext copies what a container engine would: all but what .dockerignore names.
func copyContext(t *testing.T, from, to string) {
	t.Helper()
	patterns, err := ignorefile.ReadAll(strings.NewReader(read(t, from, ".dockerignore")))
	if err != nil {
		t.Fatal(err)
	}
	ignored, err := patternmatcher.New(patterns)
	if err != nil {
		t.Fatal(err)
	}
	err = filepath.WalkDir(from, func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		name, err := filepath.Rel(from, path)
		if err != nil {
			return err
		}
		if skip, err := ignored.MatchesOrParentMatches(name); skip || err != nil {
			return err
		}
		text := read(t, from, name)
		if text == "litter" {
			t.Errorf("%s would become part of the image's sources", name)
		}
		return write(filepath.Join(to, name), text)
	})
	if err != nil {
		t.Fatal(err)
	}
}

package main

import (
	"cmp"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// The files to publish come only from the tagged commit, and include clients that work.
func TestPublish(t *testing.T) {
	python := cmp.Or(os.Getenv("PYTHON"), "python3")
	if err := exec.Command(python, "-c", "import setuptools, wheel, pip").Run(); err != nil {
		t.Skipf("%s lacks pip, setuptools or wheel: %v", python, err)
	}
	if _, err := exec.LookPath("npm"); err != nil {
		t.Skip("npm is not installed")
	}
	root, wanted := checkout(t), order{publish: true}
	refused := func(want string) {
		t.Helper()
		if err := release(root, t.TempDir(), wanted); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error with %q", err, want)
		}
	}

	refused("git tag v1.2.3")
	run(t, root, "git", "tag", "v1.2.3")
	refused("require its parent")
	requireHead(t, root, "conchgocron", "conchkube")
	run(t, root, "git", "tag", "--force", "v1.2.3")

	first, second := t.TempDir(), t.TempDir()
	for _, dir := range []string{first, second} {
		if err := release(root, dir, wanted); err != nil {
			t.Fatal(err)
		}
	}
	const wheel, tarball = "conchlock-1.2.3-py3-none-any.whl", "conchlock-1.2.3.tgz"
	sums := read(t, first, "checksums.txt")
	if !strings.Contains(sums, wheel) || !strings.Contains(sums, tarball) || sums != read(t, second, "checksums.txt") {
		t.Errorf("the checksums lack a client, or differ from those of a second build:\n%s", sums)
	}
	run(t, first, "sha256sum", "--check", "--strict", "checksums.txt")

	site := t.TempDir()
	run(t, first, python, "-m", "pip", "--isolated", "install", "--no-index", "--target", site, wheel)
	if said := run(t, site, python, "-c", "import conch; print(conch.__version__, end='')"); said != "1.2.3" {
		t.Errorf("the installed package has the version %q", said)
	}

	project := t.TempDir()
	run(t, project, "npm", "install", "--offline", "--no-audit", "--prefix", project, filepath.Join(first, tarball))
	if said := run(t, project, "node", "--print", `typeof require("conchlock").Conch`); said != "function\n" {
		t.Errorf("the installed package exports Conch as %q", said)
	}

	t.Setenv("PYTHON", filepath.Join(site, "missing"))
	refused("set PYTHON")
	if err := write(filepath.Join(root, "README.md"), "edited"); err != nil {
		t.Fatal(err)
	}
	refused("README.md")
}

// requireHead adds a commit that lets some adapters require its parent.
func requireHead(t *testing.T, root string, adapters ...string) {
	t.Helper()
	head := strings.TrimSpace(run(t, root, "git", "rev-parse", "--short=12", "HEAD"))
	for _, name := range adapters {
		run(t, filepath.Join(root, "adapters", name), "go", "mod", "edit", "-require=github.com/conchlock/conch@v0.0.0-20260102030405-"+head)
	}
	commit(t, root)
}

func TestAdaptersMustRequireTheReleasedCode(t *testing.T) {
	root := checkout(t)
	refused := func(want string) {
		t.Helper()
		err := checkAdapters(root)
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error with %q", err, want)
		}
	}

	requireHead(t, root, "conchgocron")
	refused("adapters/conchkube/go.mod requires")

	requireHead(t, root, "conchkube")
	if err := checkAdapters(root); err != nil {
		t.Errorf("only the adapters' requirements have changed since the commits that they require: %v", err)
	}

	if err := write(filepath.Join(root, "conch.go"), "package conch"); err != nil {
		t.Fatal(err)
	}
	commit(t, root)
	refused("1 file changed")
}

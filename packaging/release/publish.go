package main

import (
	"cmp"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

// checkTagged returns an error unless the checkout at root is exactly the commit with the tag of a version.
func checkTagged(root, number string) error {
	here, err := tags(root, "--points-at=HEAD")
	if err != nil {
		return err
	}
	if !slices.Contains(here, "v"+number) {
		return fmt.Errorf("the commit lacks the tag of its version: run git tag v%s", number)
	}

	changes, err := git(root, "status", "--porcelain")
	if err != nil {
		return err
	}
	if changes != "" {
		return fmt.Errorf("the checkout differs from the tag v%s; publish from a fresh clone:\n%s", number, strings.TrimRight(changes, "\n"))
	}
	return nil
}

// requirement matches the version of the main module in a go.mod. The group is its revision in Git:
// the commit of a pseudo-version, or else the tag.
const requirement = `(?m)^\tgithub\.com/conchlock/conch (?:\S*\d{14}-)?(\S+)`

const requireParent = "add a commit that only lets the adapters require its parent, and move the tag to it"

// checkAdapters returns an error unless each adapter requires the code that the checkout at root
// releases. Whoever gets an adapter gets the version of the main module that it requires. A commit
// cannot name itself, so the adapters' go.mod files are the only ones that may differ.
func checkAdapters(root string) error {
	const modules = "adapters/*/go.mod"
	files, err := fs.Glob(os.DirFS(root), modules)
	if err != nil {
		return err
	}

	for _, file := range files {
		required, err := find(root, file, requirement)
		if err != nil {
			return err
		}

		changes, err := git(root, "diff", "--shortstat", required[0], "HEAD", "--", ":(exclude)"+modules)
		if err != nil {
			return fmt.Errorf("%s requires %s, which this clone lacks: %w; %s", file, required[0], err, requireParent)
		}
		if changes != "" {
			return fmt.Errorf("%s requires %s, which is not this release (%s): %s", file, required[0], strings.TrimSpace(changes), requireParent)
		}
	}
	return nil
}

// writeClients builds the packages for Python and Node.js, and writes them to dir. It builds in work, a
// new folder, because their tools leave files beside the source and would pack stale ones again.
func writeClients(root, dir, work string, v version) error {
	work, err := filepath.Abs(work)
	if err != nil {
		return err
	}
	if _, err := git(root, "checkout-index", "--all", "--prefix="+work+string(filepath.Separator)); err != nil {
		return err
	}

	if err := writeWheel(filepath.Join(work, "clients", "python"), dir, v); err != nil {
		return err
	}
	return writeNodePackage(filepath.Join(work, "clients", "node"), dir)
}

// writeNodePackage compiles the package for Node.js in source, and packs it into dir.
func writeNodePackage(source, dir string) error {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return err
	}

	for _, args := range [][]string{{"ci", "--prefer-offline", "--ignore-scripts"}, {"run", "build"}, {"pack", "--ignore-scripts", "--pack-destination", dir}} {
		cmd := exec.Command("npm", args...)
		cmd.Dir = source
		out, err := cmd.CombinedOutput()
		if err != nil {
			return fmt.Errorf("cannot build the package for Node.js, which needs Node.js 26: npm %s: %w\n%s", args[0], err, out)
		}
	}
	return nil
}

// writeWheel builds the wheel of the Python package in source, and writes it to dir.
func writeWheel(source, dir string, v version) error {
	python := cmp.Or(os.Getenv("PYTHON"), "python3")
	cmd := exec.Command(python, "-m", "pip", "--isolated", "wheel", "--no-index", "--no-build-isolation", "--no-cache-dir",
		"--wheel-dir", dir, source)
	cmd.Env = append(os.Environ(), fmt.Sprint("SOURCE_DATE_EPOCH=", v.time.Unix()))
	out, err := cmd.CombinedOutput()
	if err != nil {
		return fmt.Errorf("cannot build the wheel: %w; install pip, setuptools and wheel for %s, or set PYTHON to an interpreter that has them\n%s", err, python, out)
	}

	// Setuptools before version 61 ignores pyproject.toml, and builds an empty wheel called UNKNOWN.
	name := "conchlock-" + v.name + "-py3-none-any.whl"
	if _, err := os.Stat(filepath.Join(dir, name)); err != nil {
		return fmt.Errorf("pip has not built %s: upgrade setuptools for %s\n%s", name, python, out)
	}
	return nil
}

package main

import (
	"cmp"
	"fmt"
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

// writeWheel builds the wheel of the Python package, and writes it to dir. It builds in work, a new
// folder, because setuptools leaves files beside the source and would pack stale ones again.
func writeWheel(root, dir, work string, v version) error {
	work, err := filepath.Abs(work)
	if err != nil {
		return err
	}
	if _, err := git(root, "checkout-index", "--all", "--prefix="+work+string(filepath.Separator)); err != nil {
		return err
	}

	python := cmp.Or(os.Getenv("PYTHON"), "python3")
	cmd := exec.Command(python, "-m", "pip", "--isolated", "wheel", "--no-index", "--no-build-isolation", "--no-cache-dir",
		"--wheel-dir", dir, filepath.Join(work, "clients", "python"))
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

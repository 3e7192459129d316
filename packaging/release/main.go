// Command release makes the files of a release, in the folder dist of the repository: for each
// system a tarball, for Linux also Debian packages, and the checksums of all.
//
//	go run -C packaging/release .
//
// With -here, it makes only the files for this machine's system and processor.
//
// With -publish, it makes the files that the workflow Release attaches to a tag, which include the
// packages for Python and Node.js. The checkout must be exactly the commit with the version's tag, and
// the adapters must require its code. The interpreter that $PYTHON names, or else python3, must have
// pip, setuptools and wheel, and $PATH must have Node.js 26 with npm.
//
// The version is the one that conch version prints, with or without a tag. The same commit and
// the same version of Go give the same files, on any machine.
package main

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
)

// target is a system to build for.
type target struct{ os, arch string }

var targets = []target{
	{"linux", "amd64"}, {"linux", "arm64"},
	{"darwin", "amd64"}, {"darwin", "arm64"},
	{"windows", "amd64"}, {"windows", "arm64"},
}

// order says which files to make.
type order struct {
	targets []target
	publish bool // The commit must have its tag, and the files include the clients' packages.
}

func main() {
	wanted := order{targets: targets}
	switch strings.Join(os.Args[1:], " ") {
	case "":
	case "-here":
		wanted.targets = []target{{runtime.GOOS, runtime.GOARCH}}
	case "-publish":
		wanted.publish = true
	default:
		fmt.Fprintln(os.Stderr, "usage: go run -C packaging/release . [-here | -publish]")
		os.Exit(64)
	}
	root := filepath.Join("..", "..")
	dir := filepath.Join(root, "dist")
	if err := release(root, dir, wanted); err != nil {
		fmt.Fprintln(os.Stderr, "release:", err)
		os.Exit(1)
	}
	fmt.Println("the files are in the folder dist of the repository")
}

// release makes the wanted files from the checkout at root. It writes them to dir, which
// must not exist or be empty.
func release(root, dir string, wanted order) error {
	switch old, err := os.ReadDir(dir); {
	case len(old) > 0:
		return fmt.Errorf("%s has files of an earlier release: remove them first", dir)
	case err != nil && !errors.Is(err, fs.ErrNotExist):
		return err
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	work, err := os.MkdirTemp("", "conch-release-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(work)

	program, extras := filepath.Join(work, "conch"), filepath.Join(work, "extras")
	if err := build(root, target{runtime.GOOS, runtime.GOARCH}, program); err != nil {
		return err
	}
	v, err := versionOf(program)
	if err != nil {
		return err
	}
	if err := checkNumber(root, v.name); err != nil {
		return err
	}
	if wanted.publish {
		if err := checkTagged(root, v.name); err != nil {
			return err
		}
		if err := checkAdapters(root); err != nil {
			return err
		}
		if err := writeClients(root, dir, filepath.Join(work, "source"), v); err != nil {
			return err
		}
	}
	if err := document(program, v, extras); err != nil {
		return err
	}
	for _, t := range wanted.targets {
		if err := pack(root, dir, filepath.Join(work, fmt.Sprintf("conch_%s_%s_%s", v.name, t.os, t.arch)), extras, t, v); err != nil {
			return fmt.Errorf("%s/%s: %w", t.os, t.arch, err)
		}
	}
	return writeChecksums(dir)
}

// pack collects the files for one target in a new folder, and writes its packages to dir.
func pack(root, dir, folder, extras string, t target, v version) error {
	if err := os.CopyFS(folder, os.DirFS(extras)); err != nil {
		return err
	}
	program := filepath.Join(folder, "conch")
	if t.os == "windows" {
		program += ".exe"
	}
	if err := build(root, t, program); err != nil {
		return err
	}
	licenses := exec.Command("go", "run", "./packaging/licenses", t.os, t.arch)
	licenses.Dir, licenses.Stderr = root, os.Stderr
	text, err := licenses.Output()
	if err != nil {
		return fmt.Errorf("licences: %w", err)
	}
	if err := os.WriteFile(filepath.Join(folder, "LICENSES.txt"), text, 0o644); err != nil {
		return err
	}
	if err := writeTarball(dir, folder, v.time); err != nil {
		return err
	}
	if t.os == "linux" {
		return writeDebian(root, dir, folder, t.arch, v)
	}
	return nil
}

// build compiles conch. The settings make it the same on every machine. The tag leaves out
// the tracing pages of gRPC, which conch does not serve.
func build(root string, t target, program string) error {
	program, err := filepath.Abs(program)
	if err != nil {
		return err
	}
	cmd := exec.Command("go", "build", "-buildvcs=true", "-tags=grpcnotrace", "-ldflags=-s -w", "-o", program, "./cmd/conch")
	cmd.Dir, cmd.Stderr = root, os.Stderr
	cmd.Env = append(os.Environ(), "GOOS="+t.os, "GOARCH="+t.arch, "CGO_ENABLED=0", "GOAMD64=v1", "GOARM64=v8.0", "GOEXPERIMENT=", "GOWORK=off",
		"GOFLAGS=-trimpath") // not empty, which would mean what go env -w has set
	if err := cmd.Run(); err != nil {
		return fmt.Errorf("go build: %w", err)
	}
	return nil
}

// writeChecksums writes a line for each file, as sha256sum --check reads it.
func writeChecksums(dir string) error {
	files, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	var list strings.Builder
	for _, f := range files {
		text, err := os.ReadFile(filepath.Join(dir, f.Name()))
		if err != nil {
			return err
		}
		fmt.Fprintf(&list, "%x  %s\n", sha256.Sum256(text), f.Name())
	}
	return os.WriteFile(filepath.Join(dir, "checksums.txt"), []byte(list.String()), 0o644)
}

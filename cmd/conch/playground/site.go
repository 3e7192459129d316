package playground

import (
	"bytes"
	"compress/gzip"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/internal/server/page"
)

// engine is the package that the browser runs.
const engine = "github.com/conchlock/conch/internal/lab/play/wasm"

// writeSite writes the page into a directory, with the engine compiled for the browser.
func writeSite(ctx context.Context, dir string) error {
	if files, err := os.ReadDir(dir); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("--site: %w", err)
	} else if len(files) > 0 {
		return exit.Usage("--site %s is not empty; name a new directory", dir)
	}

	// The directory is made only once the engine is compiled, so that a failure leaves nothing behind.
	built, err := os.MkdirTemp("", "conch-engine")
	if err != nil {
		return err
	}
	defer os.RemoveAll(built)
	if err := buildEngine(ctx, built); err != nil {
		return err
	}
	if err := os.CopyFS(dir, os.DirFS(built)); err != nil {
		return fmt.Errorf("--site: %w", err)
	}

	if err := os.CopyFS(dir, page.Files()); err != nil {
		return err
	}
	// A service worker serves what is below it.
	if err := os.Rename(filepath.Join(dir, "js", "offline.js"), filepath.Join(dir, "offline.js")); err != nil {
		return err
	}
	if err := writeJSON(filepath.Join(dir, "config.json"), page.Config{Engine: "wasm"}); err != nil {
		return err
	}
	files, err := list(dir)
	if err != nil {
		return err
	}
	return writeJSON(filepath.Join(dir, "files.json"), files)
}

// buildEngine compiles the engine, compresses it, and copies what Go needs in a browser.
func buildEngine(ctx context.Context, dir string) error {
	root, err := goCommand(ctx, nil, "env", "GOROOT")
	if err != nil {
		return err
	}
	wasm := filepath.Join(dir, "engine.wasm")
	defer os.Remove(wasm)
	target := []string{"GOOS=js", "GOARCH=wasm"}
	if _, err := goCommand(ctx, target, "build", "-trimpath", "-ldflags=-s -w", "-o", wasm, engine); err != nil {
		return fmt.Errorf("--site works in a clone of the repository: %w", err)
	}
	code, err := os.ReadFile(wasm)
	if err != nil {
		return err
	}
	var packed bytes.Buffer                                    // it takes whatever is written
	z, _ := gzip.NewWriterLevel(&packed, gzip.BestCompression) // the level is one that there is
	z.Write(code)
	z.Close()
	if err := os.WriteFile(wasm+".gz", packed.Bytes(), 0o666); err != nil {
		return err
	}
	glue, err := os.ReadFile(filepath.Join(root, "lib", "wasm", "wasm_exec.js"))
	if err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(dir, "wasm_exec.js"), glue, 0o644)
}

// goCommand runs go, and returns what it prints.
func goCommand(ctx context.Context, env []string, args ...string) (string, error) {
	cmd := exec.CommandContext(ctx, "go", args...)
	cmd.Env = append(os.Environ(), env...)
	out, err := cmd.Output()
	var ended *exec.ExitError
	switch {
	case errors.Is(err, exec.ErrNotFound):
		return "", fmt.Errorf("--site compiles the engine, and needs Go in PATH: %w", err)
	case errors.As(err, &ended):
		return "", fmt.Errorf("go %s: %w: %s", args[0], err, strings.TrimSpace(string(ended.Stderr)))
	}
	return strings.TrimSpace(string(out)), err
}

// list names the files below a directory.
func list(dir string) ([]string, error) {
	var files []string
	err := fs.WalkDir(os.DirFS(dir), ".", func(name string, d fs.DirEntry, err error) error {
		if err == nil && !d.IsDir() {
			files = append(files, name)
		}
		return err
	})
	return files, err
}

func writeJSON(file string, value any) error {
	text, err := json.Marshal(value)
	if err != nil {
		return err
	}
	return os.WriteFile(file, append(text, '\n'), 0o644)
}

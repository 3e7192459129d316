package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// document writes what the program says about itself: completions for shells, and its help
// as manual pages.
func document(program string, v version, dir string) error {
	for file, shell := range map[string]string{"conch.bash": "bash", "_conch": "zsh", "conch.fish": "fish"} {
		text, err := ask(program, v, "completion", shell)
		if err != nil {
			return err
		}
		if err := write(filepath.Join(dir, "completions", file), text); err != nil {
			return err
		}
	}
	_, err := ask(program, v, "manual", filepath.Join(dir, "man"))
	return err
}

// ask runs the program and returns what it prints: that must not depend on who makes the
// release, so the default socket is that of the service, and the date is that of the commit.
func ask(program string, v version, args ...string) (string, error) {
	cmd := exec.Command(program, args...)
	cmd.Env = []string{"XDG_RUNTIME_DIR=/run", "TZ=UTC", fmt.Sprintf("SOURCE_DATE_EPOCH=%d", v.time.Unix())}
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("conch %s: %w", strings.Join(args, " "), err)
	}
	return string(out), nil
}

func write(file, text string) error {
	if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
		return err
	}
	return os.WriteFile(file, []byte(text), 0o644)
}

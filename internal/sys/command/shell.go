package command

import (
	"os/exec"
	"path/filepath"
)

// Shell returns the program that reads the line of [Spec.Shell].
func Shell() string { return shell("")[0] }

// IsDash reports whether a shell is dash, or a link to it.
func IsDash(shell string) bool {
	file, err := exec.LookPath(shell)
	if err == nil {
		file, err = filepath.EvalSymlinks(file)
	}
	return err == nil && filepath.Base(file) == "dash"
}

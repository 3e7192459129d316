//go:build !windows

package command

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// shell returns the arguments with which the user's shell runs a line.
// sudo and systemd set $SHELL to the login shell, which for a service's account only refuses logins.
func shell(line string) []string {
	program := os.Getenv("SHELL")
	if program == "" || slices.Contains([]string{"nologin", "false", "true"}, filepath.Base(program)) {
		program = "/bin/sh"
	}
	return []string{program, "-c", line}
}

// resolve sets the path of the program.
func (c *Command) resolve() (err error) {
	c.path, err = find(c.argv[0])
	return err
}

// find looks for a program in $PATH, unless its name says where it is.
func find(name string) (string, error) {
	if strings.ContainsRune(name, '/') {
		return name, runnable(name, name)
	}
	best := error(&StartError{Name: name, Code: 127, Err: fmt.Errorf("%w in $PATH", errNotFound)})
	for _, dir := range filepath.SplitList(os.Getenv("PATH")) {
		path := filepath.Join(cmp.Or(dir, "."), name) // so say shells
		if !strings.ContainsRune(path, '/') {
			path = "./" + path // Join has taken it away
		}
		err := runnable(name, path)
		if err == nil {
			return path, nil
		}
		if err.(*StartError).Code == 126 { // another one further on may do, but this says more than that there is none
			best = err
		}
	}
	return "", best
}

// runnable returns nil or a *StartError, as an error.
func runnable(name, path string) error {
	info, err := os.Stat(path)
	switch {
	case os.IsPermission(err):
		return &StartError{Name: name, Code: 126, Err: os.ErrPermission}
	case err != nil:
		return &StartError{Name: name, Code: 127, Err: errNotFound}
	case info.IsDir():
		return &StartError{Name: name, Code: 126, Err: errDirectory}
	case !executable(path, info):
		return &StartError{Name: name, Code: 126, Err: os.ErrPermission}
	}
	return nil
}

// environment returns base with each NAME=VALUE of added in place of all of that
// name. It would not do to have both: who reads an environment may take the first
// or the last, and a command inside a command would see the outer one's values.
func environment(base, added []string) []string {
	name := func(entry string) string { n, _, _ := strings.Cut(entry, "="); return n }
	env := slices.Clone(base)
	for _, entry := range added {
		env = slices.DeleteFunc(env, func(old string) bool { return name(old) == name(entry) })
		env = append(env, entry)
	}
	return env
}

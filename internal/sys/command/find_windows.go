package command

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/windows"
)

// shell returns the arguments with which cmd.exe runs a line, without the user's AutoRun commands.
func shell(line string) []string {
	return []string{cmp.Or(os.Getenv("ComSpec"), "cmd.exe"), "/d", "/v:off", "/s", "/c", line}
}

// resolve sets the path of the program. As in PowerShell, the current directory is not searched.
func (c *Command) resolve() (err error) {
	name := c.argv[0]
	c.path, err = exec.LookPath(name)
	switch {
	case errors.Is(err, exec.ErrDot):
		return &StartError{Name: name, Code: 127, Err: fmt.Errorf(`%w in %%PATH%%; to run the one in this directory, write .\%s`, errNotFound, name)}
	case errors.Is(err, fs.ErrPermission):
		return &StartError{Name: name, Code: 126, Err: fs.ErrPermission}
	case err != nil:
		return &StartError{Name: name, Code: 127, Err: errNotFound}
	}
	// cmd.exe would take these for its own syntax, even between quotes.
	isSyntax := func(arg string) bool { return strings.ContainsAny(arg, "\"%\r\n") }
	if c.isBatch() && (isSyntax(c.path) || slices.ContainsFunc(c.argv[1:], isSyntax)) {
		return &StartError{Name: name, Code: 126, Err: errors.New(`a batch file cannot be given ", % or a line break: pass the text in an environment variable, or use --shell`)}
	}
	return nil
}

func (c *Command) isBatch() bool {
	ext := filepath.Ext(strings.TrimRight(c.path, ". ")) // Windows ignores these at the end of a name.
	return strings.EqualFold(ext, ".bat") || strings.EqualFold(ext, ".cmd")
}

// isPackaged reports whether the program is from the Microsoft Store. Windows may start the children of
// such a program outside our job.
func (c *Command) isPackaged() bool {
	return strings.Contains(strings.ToLower(filepath.ToSlash(c.path)), "/windowsapps/")
}

// commandLine returns the program to start, and its arguments as the one string that it gets.
func (c *Command) commandLine() (program, line string, err error) {
	argv := c.argv
	switch {
	case c.spec.Shell:
	case c.isBatch():
		words := []string{`"` + filepath.FromSlash(c.path) + `"`}
		for _, arg := range c.argv[1:] {
			if arg == "" || strings.ContainsAny(arg, " \t&|<>^(),;=") {
				arg = `"` + arg + `"`
			}
			words = append(words, arg)
		}
		argv = shell(strings.Join(words, " "))
	default:
		return c.path, windows.ComposeCommandLine(argv), nil
	}
	// With /s, cmd.exe removes the outer quotes and takes the rest as it is.
	last := len(argv) - 1
	program, err = exec.LookPath(argv[0])
	return program, windows.ComposeCommandLine(argv[:last]) + ` "` + argv[last] + `"`, err
}

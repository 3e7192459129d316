package study

import (
	"bufio"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/internal/trace"
)

// output is a file that a command writes. It is there before the work begins,
// so that a path that cannot be written is found out first; what was at the
// path is replaced at the end, whole, or stays.
type output struct {
	*bufio.Writer
	path string
	file *os.File
	temp bool // file is to be renamed
}

// createOutput opens what the flag names.
func createOutput(flag, path string) (*output, error) {
	info, err := os.Stat(path)
	switch {
	case path == "":
		return nil, exit.Usage("%s: name a file", flag)
	case strings.Contains(filepath.Base(path), trace.Suffix):
		// It may be one of those that are about to be read, and there is no other copy.
		return nil, exit.Usage("%s %s is the name of a trace; choose another name", flag, path)
	case err == nil && info.IsDir():
		return nil, exit.Usage("%s %s is a directory; name a file", flag, path)
	case err == nil:
		file, err := os.OpenFile(path, os.O_WRONLY, 0)
		if err != nil {
			return nil, unwritable(flag, path, err)
		}
		if !info.Mode().IsRegular() { // a pipe, a terminal
			return &output{bufio.NewWriter(file), path, file, false}, nil
		}
		file.Close()
	}
	file, err := os.CreateTemp(filepath.Dir(path), ".conch-*")
	if err != nil {
		return nil, unwritable(flag, path, err)
	}
	return &output{bufio.NewWriter(file), path, file, true}, nil
}

func unwritable(flag, path string, err error) error {
	if pathErr, ok := errors.AsType[*fs.PathError](err); ok {
		err = pathErr.Err
	}
	return exit.Usage("%s %s cannot be written: %w", flag, path, err)
}

// discard ends the work without a file, unless commit has.
func (o *output) discard() {
	if o.file == nil {
		return
	}
	o.file.Close()
	if o.temp {
		os.Remove(o.file.Name())
	}
	o.file = nil
}

// commit puts what was written at the path.
func (o *output) commit() error {
	defer o.discard()
	err := o.Flush()
	if err == nil && o.temp {
		err = o.file.Chmod(0o644)
	}
	err = cmp.Or(err, o.file.Close())
	if err == nil && o.temp {
		err = os.Rename(o.file.Name(), o.path)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", o.path, err)
	}
	o.file = nil
	return nil
}

// writeJSON writes a file that people can read, too.
func writeJSON(path string, v any) error {
	f, err := os.Create(path)
	if err != nil {
		return err
	}
	defer f.Close()
	return printJSON(f, v)
}

// printJSON prints what people can read, too.
func printJSON(w io.Writer, v any) error {
	e := json.NewEncoder(w)
	e.SetIndent("", "  ")
	return e.Encode(v)
}

// written is what a command that writes files prints with --json.
type written struct {
	Files    []string `json:"files"`
	Warnings []string `json:"warnings"` // These also go to stderr.
}

// writtenUsage is the help of that flag.
const writtenUsage = "print the files that were written and any warnings, as JSON"

// warn reports something that is missing or doubtful in the files.
func (w *written) warn(stderr io.Writer, format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	w.Warnings = append(w.Warnings, text)
	fmt.Fprintf(stderr, "conch: %s\n", text)
}

// print writes the JSON, with an empty list instead of null.
func (w *written) print(stdout io.Writer) error {
	return printJSON(stdout, written{w.Files, append([]string{}, w.Warnings...)})
}

// checkBeside refuses a file that is the standard output, where the JSON goes.
func checkBeside(stdout io.Writer, paths ...string) error {
	file, ok := stdout.(*os.File)
	if !ok {
		return nil
	}
	out, err := file.Stat()
	if err != nil {
		return fmt.Errorf("standard output: %w", err)
	}
	for _, path := range paths {
		if info, err := os.Stat(path); err == nil && os.SameFile(info, out) {
			return exit.Usage("--json prints to the standard output, and so would %s; name another file", path)
		}
	}
	return nil
}

// otherFormat says that a file is to have another format than what is written, by its name. A
// name without an extension, as /dev/stdout, promises nothing.
func otherFormat(path, extension string) bool {
	ext := strings.ToLower(filepath.Ext(path))
	return ext != extension && slices.Contains([]string{".svg", ".pdf", ".html", ".htm", ".png", ".jpg", ".jpeg", ".gif", ".webp", ".md", ".txt", ".docx", ".odt"}, ext)
}

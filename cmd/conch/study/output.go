package study

import (
	"bufio"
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
	"github.com/conchlock/conch/internal/sys/outfile"
	"github.com/conchlock/conch/internal/trace"
)

// output is a file that a command writes. It is there before the work begins,
// so that a path that cannot be written is found out first; what was at the
// path is replaced at the end, whole, or stays.
type output struct {
	*bufio.Writer
	path string
	file *outfile.File
}

// createOutput opens what the flag names.
func createOutput(flag, path string) (*output, error) {
	info, err := os.Stat(path)
	switch {
	case path == "":
		return nil, exit.Usage("%s: name a file", flag)
	case isTrace(path):
		return nil, exit.Usage("%s %s is the name of a trace; choose another name", flag, path)
	case err == nil && info.IsDir():
		return nil, exit.Usage("%s %s is a directory; name a file", flag, path)
	}
	file, err := outfile.Create(path, 0o644)
	if err != nil {
		return nil, unwritable(flag, path, err)
	}
	if err := checkReplaceable(file.Target()); err != nil {
		file.Discard()
		return nil, unwritable(flag, path, err)
	}
	return &output{bufio.NewWriter(file), path, file}, nil
}

// isTrace reports whether a file has the name of a trace. It may be one of those that are about to
// be read, and there is no other copy.
func isTrace(path string) bool { return strings.Contains(filepath.Base(path), trace.Suffix) }

// checkReplaceable refuses a file that is a trace or is read-only. The path may be empty.
func checkReplaceable(path string) error {
	if isTrace(path) {
		return fmt.Errorf("it is a link to the trace %s", path)
	}
	file, err := os.OpenFile(path, os.O_WRONLY, 0)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case err != nil:
		return err
	}
	return file.Close()
}

func unwritable(flag, path string, err error) error {
	if pathErr, ok := errors.AsType[*fs.PathError](err); ok {
		err = pathErr.Err
	}
	return exit.Usage("%s %s cannot be written: %w", flag, path, err)
}

// discard ends the work without a file, unless commit has.
func (o *output) discard() { o.file.Discard() }

// commit puts what was written at the path.
func (o *output) commit() error {
	defer o.discard()
	err := o.Flush()
	if err == nil {
		err = o.file.Commit()
	}
	if err != nil {
		return fmt.Errorf("%s: %w", o.path, err)
	}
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
	file, ok := stdout.(interface{ Stat() (os.FileInfo, error) })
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

// Package plain reads text files as people and their programs save them: with a
// byte-order mark or without, in UTF-8 or, if a mark says so, in UTF-16.
package plain

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"syscall"
	"unicode/utf8"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// ReadFile returns the bytes of a file that has at most limit of them. It reads no further, so
// a pipe or a device without an end is refused, too.
func ReadFile(path string, limit int64) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	if info, err := f.Stat(); err == nil && info.IsDir() { // Windows would only say "Incorrect function".
		return nil, &os.PathError{Op: "read", Path: path, Err: syscall.EISDIR}
	}
	data, err := io.ReadAll(io.LimitReader(f, limit+1))
	switch {
	case err != nil:
		return nil, err
	case int64(len(data)) > limit:
		return nil, fmt.Errorf("%s has more than %d bytes; is it the right file?", path, limit)
	}
	return data, nil
}

// Text returns the text of a file in UTF-8, without a mark. All else stays as it is.
func Text(file []byte) []byte {
	text, _, _ := transform.Bytes(unicode.BOMOverride(transform.Nop), file) // It replaces damaged UTF-16, and does not fail.
	return text
}

// Check returns the line, from 1, in which a text is in no encoding that Text reads, and
// an error that says what to do; 0 and nil if there is none.
func Check(text []byte) (line int, err error) {
	for at := range bytes.Lines(text) {
		line++
		if bytes.IndexByte(at, 0) >= 0 || !utf8.Valid(at) {
			return line, errEncoding
		}
	}
	return 0, nil
}

var errEncoding = errors.New("not UTF-8 text; save the file as UTF-8")

// CheckLine refuses a line with a carriage return in its middle. An editor shows what follows as a line
// of its own, but after a # it would be read as a part of the comment.
func CheckLine(line string) error {
	if strings.Contains(strings.TrimSpace(line), "\r") {
		return errors.New("the line has a carriage return in its middle: save the file with LF or CRLF as its line ending")
	}
	return nil
}

// Reader is Text for a file that is read in pieces.
func Reader(file io.Reader) io.Reader {
	return transform.NewReader(file, unicode.BOMOverride(transform.Nop))
}

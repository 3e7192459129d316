package trace

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// Suffix ends the name of a trace file, NAME.ndjson.
const Suffix = ".ndjson"

// MaxLine bounds a line of a trace, in bytes.
const MaxLine = 1 << 20

// segmentsKept is in how many files a capped trace is kept.
const segmentsKept = 8

// Segment is one of the files of a peer's trace.
type Segment struct {
	Path   string
	Number int // 0: the file that is written now
}

// Segments lists the files of the trace at path, NAME.ndjson, from the oldest
// to path itself. The ones put aside are NAME.ndjson.1, NAME.ndjson.2, ...:
// the larger the number, the later the events. No peer's own file can have
// such a name, as that would have to end in .ndjson.
func Segments(path string) ([]Segment, error) {
	entries, err := os.ReadDir(filepath.Dir(path))
	if err != nil {
		return nil, err
	}
	var segments []Segment
	for _, entry := range entries {
		rest, ok := strings.CutPrefix(entry.Name(), filepath.Base(path)+".")
		if !ok {
			continue
		}
		if n, err := strconv.Atoi(rest); err == nil && n > 0 && rest == strconv.Itoa(n) {
			segments = append(segments, Segment{Path: path + "." + rest, Number: n})
		}
	}
	slices.SortFunc(segments, func(s, t Segment) int { return cmp.Compare(s.Number, t.Number) })
	// A link that leads nowhere is there, and cannot be read.
	if _, err := os.Lstat(path); err == nil {
		segments = append(segments, Segment{Path: path})
	} else if !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	return segments, nil
}

// rotate puts the file aside if it has reached its size, and opens a new one.
// The caller holds writing.
func (w *Writer) rotate() error {
	if w.file != nil && (w.limit == 0 || w.size < w.limit || w.midLine) {
		return nil
	}
	if w.file != nil {
		if err := w.putAside(); err != nil {
			return fmt.Errorf("trace %s cannot be put aside: %w", w.path, err)
		}
	}
	file, err := openAppend(w.path)
	if err != nil {
		return err
	}
	w.file, w.size = file, 0
	return nil
}

// putAside closes the file, gives it the next number, and removes the oldest
// ones. If it cannot be renamed, it is opened and used again.
func (w *Writer) putAside() error {
	segments, err := Segments(w.path)
	if err != nil {
		return err
	}
	next := 1
	for _, s := range segments {
		next = max(next, s.Number+1)
	}
	w.file.Close()
	w.file = nil
	if err := os.Rename(w.path, w.path+"."+strconv.Itoa(next)); err != nil {
		return err
	}
	for len(segments) > segmentsKept-1 {
		if err := os.Remove(segments[0].Path); err != nil {
			return err
		}
		segments = segments[1:]
	}
	return nil
}

// CutTorn cuts off a last line without a line end, and returns the size of
// what remains and of what was cut.
func CutTorn(file *os.File) (size int64, torn int, err error) {
	size, err = file.Seek(0, io.SeekEnd)
	if err != nil || size == 0 {
		return size, 0, err
	}
	tail := make([]byte, min(size, MaxLine+1))
	if _, err := file.ReadAt(tail, size-int64(len(tail))); err != nil {
		return 0, 0, err
	}
	end := bytes.LastIndexByte(tail, '\n') + 1
	if end == 0 && int64(len(tail)) < size {
		return 0, 0, fmt.Errorf("is not a trace: its last line has more than %d bytes; move it away", MaxLine)
	}
	torn = len(tail) - end
	if torn == 0 {
		return size, 0, nil
	}
	size -= int64(torn)
	return size, torn, os.Truncate(file.Name(), size) // Windows cannot truncate a file that was opened to append.
}

package audit

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"io/fs"
	"os"

	"github.com/conchlock/conch/internal/sys/outfile"
)

// The log consists of three files of at most maxFile bytes each. A program can cause refusals at
// will, so they must not push the ends of holds out of the log.
const (
	maxFile = 8 << 20

	// previousSuffix names the file with the entries before those of audit.log.
	previousSuffix = ".1"
	// endsSuffix names the file with the latest ends of holds before those.
	endsSuffix = ".2"

	// endEvent begins the event of each entry about the end of a hold.
	endEvent = "end "
	// votersEvent begins those about changes of the voters, which are kept like ends.
	votersEvent = "voters "
)

// makeRoom rotates the log unless its file can take n more bytes. A crash meanwhile may repeat
// entries, but loses none that a rotation keeps.
func (l *Log) makeRoom(n int) error {
	info, err := os.Stat(l.path)
	if err != nil || !info.Mode().IsRegular() || info.Size()+int64(n) <= l.limit {
		return nil // The write that follows reports what is wrong with the file.
	}
	var ends []byte
	for _, suffix := range []string{endsSuffix, previousSuffix} {
		if ends, err = l.appendEnds(ends, l.path+suffix); err != nil {
			return err
		}
	}
	if len(ends) > 0 {
		if err := outfile.Replace(l.path+endsSuffix, ends, 0o600); err != nil {
			return err
		}
	}
	return os.Rename(l.path, l.path+previousSuffix)
}

// appendEnds appends the lines of a file that are about ends, and drops the oldest lines beyond
// the limit.
func (l *Log) appendEnds(ends []byte, path string) ([]byte, error) {
	f, err := os.Open(path)
	if errors.Is(err, fs.ErrNotExist) {
		return ends, nil
	} else if err != nil {
		return nil, err
	}
	defer f.Close()
	for lines := bufio.NewReader(f); ; {
		line, err := lines.ReadBytes('\n')
		if errors.Is(err, io.EOF) {
			return ends, nil // A line without its end was never confirmed.
		} else if err != nil {
			return nil, err
		}
		// JSON escapes the quotes in a name or a reason, so only the event can match.
		if bytes.Contains(line, []byte(`"event":"`+endEvent)) || bytes.Contains(line, []byte(`"event":"`+votersEvent)) {
			ends = append(ends, line...)
		}
		for int64(len(ends)) > l.limit {
			_, ends, _ = bytes.Cut(ends, []byte("\n"))
		}
	}
}

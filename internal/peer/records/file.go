package records

import (
	"bufio"
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/rpc/fault"
	"github.com/conchlock/conch/internal/text/plain"
)

// A backup file has one JSON object in each line: a header, the memos, and a trailer. The trailer has
// the SHA-256 of all lines before it, each ended by a line feed alone. So a file survives a transfer
// as text, and any other change shows.

// fileVersion is the version of the format that is written, and the latest that is read.
const fileVersion = 1

type (
	header struct {
		Version int        `json:"conch_backup"`
		At      time.Time  `json:"at"`
		Locks   int        `json:"locks"`
		Token   algo.Token `json:"token"`
	}
	line struct {
		Lock string `json:"lock,omitempty"`
		Memo []byte `json:"memo,omitempty"`
		Sum  string `json:"sha256,omitempty"` // Only the trailer has it.
	}
)

const (
	// maxLine is more than a memo takes in Base64, with the name of its lock.
	maxLine = 2 * algo.MaxMemo
	// maxFile is more than the memos of any cluster take in a file.
	maxFile = 1 << 30
)

// write writes a backup as a file.
func (b Backup) write(to io.Writer, at time.Time) error {
	sum, file := sha256.New(), bufio.NewWriter(to)
	lines := json.NewEncoder(io.MultiWriter(file, sum))
	lines.SetEscapeHTML(false)
	err := lines.Encode(header{fileVersion, at.UTC().Truncate(time.Second), len(b.Memos), b.Token})
	for _, s := range b.Memos {
		err = cmp.Or(err, lines.Encode(line{Lock: s.Lock, Memo: []byte(s.Text)}))
	}
	return cmp.Or(err, lines.Encode(line{Sum: hex.EncodeToString(sum.Sum(nil))}), file.Flush())
}

// readBackup reads and checks a whole file. If that is not a backup, or not intact, the error wraps
// fault.ErrBadBackup.
func readBackup(from io.Reader) (Backup, error) {
	file := bufio.NewReader(io.LimitReader(from, maxFile))
	head, err := file.Peek(4)
	if err != nil && !errors.Is(err, io.EOF) {
		return Backup{}, err
	}
	if tool := compressor(head); tool != "" {
		return Backup{}, fmt.Errorf("%w: it is compressed; unpack it with %s first", fault.ErrBadBackup, tool)
	}
	lines := bufio.NewScanner(plain.Reader(file))
	lines.Buffer(nil, maxLine)
	b, err := parse(lines)
	if failed := lines.Err(); failed != nil && !errors.Is(failed, bufio.ErrTooLong) {
		return Backup{}, failed
	}
	if err != nil {
		return Backup{}, fmt.Errorf("%w: %w", fault.ErrBadBackup, err)
	}
	return b, nil
}

// compressor returns the command that unpacks a file with these first bytes, or "" if it is not
// compressed.
func compressor(head []byte) string {
	for magic, tool := range map[string]string{"\x1f\x8b": "gunzip", "\x28\xb5\x2f\xfd": "unzstd", "\xfd7zX": "unxz", "BZh": "bunzip2", "PK\x03\x04": "unzip"} {
		if bytes.HasPrefix(head, []byte(magic)) {
			return tool
		}
	}
	return ""
}

// parse stops at the first bad line, so that a damaged file cannot fill the memory.
func parse(lines *bufio.Scanner) (b Backup, err error) {
	var h header
	first := 1 // the number of the line with the header
	for ; lines.Scan() && len(bytes.TrimSpace(lines.Bytes())) == 0; first++ {
	}
	switch {
	case len(lines.Bytes()) == 0 && lines.Err() == nil:
		return b, errors.New("it is empty; the command that made it may have failed")
	case json.Unmarshal(lines.Bytes(), &h) != nil || h.Version < 1:
		return b, errors.New("its first line is not the header that conch backup writes")
	case h.Version > fileVersion:
		return b, fmt.Errorf("it has version %d of the format, and this program reads up to version %d: upgrade Conch", h.Version, fileVersion)
	}
	b.Token, b.At = h.Token, h.At
	if err := b.Check(); err != nil {
		return b, err
	}

	sum := sha256.New()
	for number := first + 1; ; number++ {
		sum.Write(lines.Bytes())
		sum.Write([]byte{'\n'})
		var l line
		if !lines.Scan() && lines.Err() == nil {
			return b, fmt.Errorf("it is cut off after %d of %d locks", len(b.Memos), h.Locks)
		}
		if err := cmp.Or(lines.Err(), json.Unmarshal(lines.Bytes(), &l)); err != nil {
			return b, fmt.Errorf("line %d is damaged: %w", number, err)
		}
		switch l.Sum {
		case "":
			if len(b.Memos) >= h.Locks {
				return b, fmt.Errorf("line %d is damaged: the header counts %d locks, so the checksum belongs here", number, h.Locks)
			}
			saved := Saved{l.Lock, string(l.Memo)}
			if err := saved.check(b.Memos); err != nil {
				return b, fmt.Errorf("line %d is damaged: %w", number, err)
			}
			b.Memos = append(b.Memos, saved)
		case hex.EncodeToString(sum.Sum(nil)):
			return b, checkEnd(lines)
		default:
			return b, errors.New("it was changed or damaged: its checksum is wrong")
		}
	}
}

// checkEnd returns an error if anything but blank lines follows the trailer.
func checkEnd(lines *bufio.Scanner) error {
	for lines.Scan() {
		if len(bytes.TrimSpace(lines.Bytes())) > 0 {
			return errors.New("there is more text after the end of the backup: restore one backup at a time")
		}
	}
	return lines.Err()
}

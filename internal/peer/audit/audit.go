// Package audit keeps who has ended whose hold, and what the rules have refused to whom, in
// the file audit.log of a peer's directory: one JSON object a line. The log is rotated, so its
// size is bounded.
package audit

import (
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"time"
)

// Log is the audit log of one peer. Several in one process may write to one file.
type Log struct {
	peer   string
	path   string // empty: only in the logger
	logger *slog.Logger
	limit  int64 // the size of each file in bytes, at most
}

// writing guards the files of all logs, so that two logs never rotate one file at the same time.
var writing sync.Mutex

// File is the file in a peer's directory. It ends in nothing that a trace ends in.
const File = "audit.log"

// New returns the log of a peer, in its directory if it has one. All that is kept goes to
// the logger, too.
func New(peer, dir string, logger *slog.Logger) *Log {
	l := &Log{peer: peer, logger: logger, limit: maxFile}
	if dir != "" {
		l.path = filepath.Join(dir, File)
	}
	return l
}

// End is the forced end of a hold, or a step on the way there.
type End struct {
	Lock     string `json:"lock"`
	Token    uint64 `json:"token,omitempty"` // 0: whichever there is
	By       string `json:"by"`
	Identity string `json:"identity,omitempty"` // who By has proven to be
	Reason   string `json:"reason"`
}

// entry is what all lines begin with.
type entry struct {
	At   time.Time `json:"ts"`
	Peer string    `json:"peer"`
	What string    `json:"event"`
}

func (l *Log) entry(what string) entry { return entry{time.Now().UTC(), l.peer, what} }

// End records that the end of a hold was asked for or is about to be done.
func (l *Log) End(what string, e End) error { return l.end(what, "a forced unlock was "+what, e) }

// EndReservation records that a forced unlock has "closed" or "removed" a reservation.
func (l *Log) EndReservation(how string, e End) error {
	return l.end("reservation "+how, "a forced unlock has "+how+" a reservation", e)
}

func (l *Log) end(what, sentence string, e End) error {
	attrs := []any{"lock", e.Lock, "by", e.By, "identity", e.Identity, "reason", e.Reason}
	if e.Token != 0 {
		attrs = append(attrs, "token", e.Token)
	}
	l.logger.Warn(sentence, attrs...)
	return l.write(struct {
		entry
		End
	}{l.entry(endEvent + what), e})
}

// write appends a line, and returns when it is on disk.
func (l *Log) write(line any) error {
	if l.path == "" {
		return nil
	}
	text, err := json.Marshal(line)
	if err != nil {
		return err
	}
	writing.Lock()
	defer writing.Unlock()
	if err := l.makeRoom(len(text) + 1); err != nil {
		l.logger.Error("the audit log cannot be rotated, and grows beyond its limit", "error", err)
	}
	_, missing := os.Stat(l.path)
	f, err := os.OpenFile(l.path, os.O_APPEND|os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return fmt.Errorf("the audit log cannot be written: %w", err)
	}
	err = appendLine(f, append(text, '\n'))
	if err := errors.Join(err, f.Sync(), f.Close()); err != nil {
		return fmt.Errorf("the audit log cannot be written: %w", err)
	}
	if missing == nil {
		return nil
	}
	if dir, err := os.Open(filepath.Dir(l.path)); err == nil {
		defer dir.Close()
		dir.Sync() // as well as the system can: so the file is there after a power cut
	}
	return nil
}

// appendLine keeps a line that is cut short from spoiling the next one. It takes back what a full
// disk has left of its own line, and ends a line that a crash has left open.
func appendLine(f *os.File, line []byte) error {
	info, err := f.Stat()
	if err != nil {
		return err
	}
	var last [1]byte
	if n, _ := f.ReadAt(last[:], max(0, info.Size()-1)); n == 1 && last[0] != '\n' {
		line = append([]byte{'\n'}, line...)
	}
	n, err := f.Write(line)
	if err != nil && n > 0 {
		err = errors.Join(err, os.Truncate(f.Name(), info.Size()))
	}
	return err
}

package statedir

import (
	"encoding/json"
	"os"
	"path/filepath"
	"time"
)

// A peer that waits to start has no socket yet, so it leaves its reason in a file. The peer keeps touching
// the file, which therefore expires after a crash. The Python package reads the file, too.
const (
	waitingFile   = "waiting.json"
	waitingTouch  = 2 * time.Second
	waitingExpiry = 10 * time.Second
)

type waitingNote struct {
	Reason string `json:"reason"`
}

func (d Dir) waitingPath() string {
	if d.Path == ServiceDir { // The users of the socket cannot read that directory.
		return filepath.Join(filepath.Dir(ServiceSocket), waitingFile)
	}
	return filepath.Join(d.Path, waitingFile)
}

// ShowWaiting makes Waiting return the latest of the reasons, until the channel is closed. It ignores
// errors, because the peer's log has the reasons, too. Without a Path, it writes nothing.
func (d Dir) ShowWaiting(reasons <-chan string) {
	path, tick := d.waitingPath(), time.Tick(waitingTouch)
	var text []byte
	for {
		select {
		case reason, open := <-reasons:
			if d.Path != "" {
				_ = os.Remove(path)
				text, _ = json.Marshal(waitingNote{reason})
			}
			if !open {
				return
			}
		case <-tick:
		}
		if now := time.Now(); text != nil {
			_ = createPublic(path, text) // It usually exists.
			_ = os.Chtimes(path, now, now)
		}
	}
}

// Waiting returns why the directory's peer cannot start yet, or "" if no peer is waiting.
func (d Dir) Waiting() string {
	info, err := os.Lstat(d.waitingPath())
	if err != nil || !info.Mode().IsRegular() || time.Since(info.ModTime()).Abs() > waitingExpiry {
		return ""
	}
	var note waitingNote
	if text, err := os.ReadFile(d.waitingPath()); err != nil || json.Unmarshal(text, &note) != nil {
		return ""
	}
	return note.Reason
}

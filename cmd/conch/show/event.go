package show

import (
	"encoding/json"
	"io"
	"time"

	"github.com/conchlock/conch/view"
)

// Event is one line of what a command that keeps running prints with --json. Programs read it,
// so fields and kinds may be added, but never changed. The page docs/reference.md lists the kinds.
type Event struct {
	Time       time.Time  `json:"time"`
	Kind       string     `json:"event"`
	Peer       string     `json:"peer,omitempty"`
	Addr       string     `json:"addr,omitempty"`
	Lock       string     `json:"lock,omitempty"`
	Token      uint64     `json:"token,omitempty"`
	Lowest     uint64     `json:"lowest,omitempty"` // It is set if others may share the lock.
	Key        string     `json:"key,omitempty"`
	By         string     `json:"by,omitempty"`
	Reason     string     `json:"reason,omitempty"`
	Code       *int       `json:"code,omitempty"`
	Changed    *bool      `json:"changed,omitempty"`
	NotApplied []string   `json:"not_applied,omitempty"` // flags, such as --site
	Peers      *Roll      `json:"peers,omitempty"`
	View       *view.View `json:"view,omitempty"`
	Message    string     `json:"message,omitempty"` // It is for people, and may change.
}

// Print adds the time, and prints the event with one call of Write.
func (e Event) Print(out io.Writer) {
	e.Time = time.Now().UTC()
	_ = json.NewEncoder(out).Encode(e) // A reader that has gone must not end a job or a peer.
}

package pipe

import (
	"context"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"io"
	"runtime"
	"strings"
	"sync"
	"unicode/utf16"
	"unicode/utf8"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/client"
	"github.com/conchlock/conch/internal/access/secret"
	"github.com/conchlock/conch/internal/rpc/fault"
	"github.com/conchlock/conch/internal/text/words"
)

// answer is one line to the program. It has no nested values, so that a client needs no library for JSON.
type answer struct {
	ID      uint64 `json:"id"`
	Error   string `json:"error,omitzero"`
	Message string `json:"message,omitzero"`

	Lock       string `json:"lock,omitzero"`
	Token      uint64 `json:"token,omitzero"`
	Lowest     uint64 `json:"lowest,omitzero"`
	Key        string `json:"key,omitzero"`
	Unfinished bool   `json:"unfinished,omitzero"`
	Valid      int64  `json:"valid,omitzero"` // milliseconds from call.read
	AskedBy    string `json:"askedBy,omitzero"`
	Reason     string `json:"reason,omitzero"`

	Note   string `json:"note,omitzero"`
	Label  string `json:"label,omitzero"`
	Host   string `json:"host,omitzero"`
	Silent bool   `json:"silent,omitzero"`
	Seen   string `json:"seen,omitzero"`

	Version string `json:"version,omitzero"`
}

var (
	errInvalid     = errors.New("the request is wrong")
	errUnsupported = errors.New("this release does not know the request")
	errNotReady    = errors.New("the peer is not ready")
	errCanceled    = fault.Errorf(context.Canceled, "the call was canceled")
)

func invalid(format string, args ...any) error { return fault.Errorf(errInvalid, format, args...) }

// errorNames has the kinds that come before those of package fault. If an error wraps several kinds, the
// first one counts. Programs rely on the names, so they never change.
var errorNames = []struct {
	kind error
	name string
}{
	{errInvalid, "INVALID"},
	{errUnsupported, "UNSUPPORTED"},
	{errNotReady, "NOT_READY"},
	{errCanceled, "CANCELED"},
	{conch.ErrDone, "DONE"},
	{conch.ErrPaused, "PAUSED"},
	{conch.ErrNoAttempts, "NO_ATTEMPTS"},
	{conch.ErrSelfDeadlock, "SELF_DEADLOCK"},
	{conch.ErrLost, "LOST"},
	{client.ErrDenied, "DENIED"},
	{client.ErrOtherCluster, "OTHER_CLUSTER"},
	{client.ErrTooMany, "TOO_MANY"},
	{client.ErrNoPeer, "NO_PEER"}, // A wrong address must not look like a busy lock.
	{conch.ErrTaken, "TAKEN"},
	{conch.ErrCannotTell, "CANNOT_TELL"},
}

func nameOf(err error) string {
	for _, e := range errorNames {
		if errors.Is(err, e.kind) {
			return e.name
		}
	}
	if name := fault.NameOf(err); name != "" {
		return name
	}
	return "FAILED"
}

// refusal returns the answer for an error.
func refusal(err error) answer {
	if skip, ok := errors.AsType[*conch.SkipError](err); ok { // The whole error has advice for Go.
		failed, _ := errors.AsType[*conch.LockError](err)
		return answer{Error: nameOf(skip), Message: skipMessage(failed.Lock, skip), Key: skip.Key}
	}
	return answer{Error: nameOf(err), Message: messageOf(err)}
}

func skipMessage(lock string, skip *conch.SkipError) string {
	text := fmt.Sprintf("lock %q: %v", lock, skip)
	if errors.Is(skip, conch.ErrNoAttempts) {
		text += ". To see why, and how to run it again: conch jobs " + words.LockForShell(lock)
	}
	return text
}

func messageOf(err error) string { return secret.Hide(strings.TrimPrefix(err.Error(), "conch: ")) }

// output writes answers. Its sender never waits for the program, which may be busy writing requests.
type output struct {
	to      io.Writer
	waiting chan struct{} // It has a value while unsent may have bytes.
	written chan struct{} // closed when all is written after close

	mu     sync.Mutex
	unsent []byte
}

func newOutput(to io.Writer) *output {
	o := &output{to: to, waiting: make(chan struct{}, 1), written: make(chan struct{})}
	go o.write()
	return o
}

func (o *output) send(id uint64, a answer) {
	a.ID = id
	line, _ := json.Marshal(&a, jsontext.AllowInvalidUTF8(true)) // Only the bytes of a note could fail, and are replaced.

	o.mu.Lock()
	o.unsent = append(appendASCII(o.unsent, line), '\n')
	o.mu.Unlock()

	select {
	case o.waiting <- struct{}{}:
	default:
	}
}

func (o *output) write() {
	defer close(o.written)
	var batch []byte
	for range o.waiting {
		runtime.Gosched() // The answers that become ready meanwhile share this write.

		o.mu.Lock()
		batch, o.unsent = o.unsent, batch[:0]
		o.mu.Unlock()
		if len(batch) > 0 {
			_, _ = o.to.Write(batch) // If the program is gone, the input ends, too.
		}
	}
}

// close returns when all answers are written. No send may follow.
func (o *output) close() {
	close(o.waiting)
	<-o.written
}

// appendASCII appends JSON with escapes for all other characters, so that it means the same in whatever
// encoding the program reads it.
func appendASCII(to, text []byte) []byte {
	for _, r := range string(text) {
		if r < utf8.RuneSelf {
			to = append(to, byte(r))
			continue
		}
		for _, unit := range utf16.AppendRune(nil, r) {
			to = fmt.Appendf(to, `\u%04x`, unit)
		}
	}
	return to
}

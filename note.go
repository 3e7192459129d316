package conch

import (
	"context"
	"fmt"

	"github.com/conchlock/conch/internal/memo"
)

// MaxNote is the maximum length of a note, in bytes.
const MaxNote = 4096

// Note returns the note that a holder has left with the lock, or nil if there is none. No
// later holder sees an older note.
//
// Note waits until a majority of the voters has confirmed the note, which usually is the
// case already. If ctx ends first, the error names the peers that it was waiting for.
func (h *Hold) Note(ctx context.Context) ([]byte, error) {
	m, err := h.inner.Recall(ctx)
	if err != nil {
		return nil, h.noteError("read", err)
	}
	return m.Note(), nil
}

// SetNote leaves a note of at most MaxNote bytes with the lock, in place of the last one,
// for example how far a job has got, or the address of a leader. An empty note removes it.
//
// After SetNote has returned nil, every later holder sees this note or a newer one, even if
// this peer dies: a majority of the voters has stored it, on disk if they have directories.
// After an error, later holders may see this note or the one before. SetNote fails if the
// hold has ended, if a voter runs a version of Conch without notes, and if all notes
// together take more than 64 MiB.
func (h *Hold) SetNote(ctx context.Context, note []byte) error {
	err := h.inner.Remember(ctx, func(m *memo.Memo) error { return m.SetNote(note, h.inner.Token()) })
	if err != nil {
		return h.noteError("set", err)
	}
	return nil
}

func (h *Hold) noteError(does string, err error) error {
	if h.inner.Err() == context.Canceled {
		err = ErrUnlocked
	}
	return lockError(h.Lock(), fmt.Errorf("%s the note: %w", does, err))
}

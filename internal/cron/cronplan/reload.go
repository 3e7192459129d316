package cronplan

import (
	"errors"
	"fmt"

	"github.com/conchlock/conch/internal/cron/crontab"
)

// errCutOff is the fault of a file that has lost its final newline. Half a command can do harm.
var errCutOff = errors.New("the file may be cut off: end its last line with a newline")

// A Version is the file that a runner uses.
type Version struct {
	*crontab.File
	// Refused says why the file's present content is not used. It is nil if File is that content.
	Refused error
}

// A Reloader decides when a changed file takes effect.
type Reloader struct {
	Version
	parse        func([]byte) (*crontab.File, error)
	text         []byte // of File
	judged, last reading
}

// reading is the content of the file, or the reason why it cannot be read.
type reading struct{ text, failure string }

// NewReloader begins with the given content, or returns the error of parse.
func NewReloader(text []byte, parse func([]byte) (*crontab.File, error)) (*Reloader, error) {
	f, err := parse(text)
	if err != nil {
		return nil, err
	}
	first := reading{text: string(text)}
	return &Reloader{Version{File: f}, parse, text, first, first}, nil
}

// Read takes the result of reading the file, and reports whether Version has changed. Two results in a row
// must agree, because the file may be half written.
func (r *Reloader) Read(text []byte, err error) bool {
	previous := r.last
	if r.last = (reading{text: string(text)}); err != nil {
		r.last = reading{failure: err.Error()}
	}
	if r.last != previous || r.last == r.judged {
		return false
	}
	if r.judged, r.Refused = r.last, err; err == nil {
		r.Refused = r.use(text)
	}
	return true
}

// Reparse reads the version in use once more, with the system's present time zone data. That version may
// no longer be in the file.
func (r *Reloader) Reparse() error { return r.use(r.text) }

func (r *Reloader) use(text []byte) error {
	f, err := r.parse(text)
	if err != nil {
		return err
	}
	if r.EndsWithNewline && !f.EndsWithNewline {
		return fmt.Errorf("%s: %w", f.Path, errCutOff)
	}
	r.File, r.text = f, text
	return nil
}
